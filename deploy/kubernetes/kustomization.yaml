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
# Brokers see new certificates by themselves: no other name, and no restart.
generatorOptions:
  disableNameSuffixHash: true
# Made by `bellwether certs`; docs/OPERATIONS.md has the commands. ca.key stays outside.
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
