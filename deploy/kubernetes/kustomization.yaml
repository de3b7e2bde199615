apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: bellwether
resources:
  - namespace.yaml
  - service.yaml
  - disruption-budget.yaml
  - brokers.yaml
images:
  - name: bellwether
    newName: registry.example.com/bellwether
    newTag: 0.2.0
# Brokers reload certificates automatically. A fixed Secret name prevents a renewal from restarting the pods.
generatorOptions:
  disableNameSuffixHash: true
# Create these files with `bellwether certs`, as described in docs/OPERATIONS.md#kubernetes.
# Do not add the CA's private key (ca.key) to the Secret.
secretGenerator:
  - name: bellwether-certs
    files:
      - certs/ca.crt
      - 0.crt=certs/brokers/bellwether-0/broker.crt
      - 0.key=certs/brokers/bellwether-0/broker.key
      - 1.crt=certs/brokers/bellwether-1/broker.crt
      - 1.key=certs/brokers/bellwether-1/broker.key
      - 2.crt=certs/brokers/bellwether-2/broker.crt
      - 2.key=certs/brokers/bellwether-2/broker.key
