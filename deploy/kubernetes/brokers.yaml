apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: bellwether
spec:
  replicas: 3
  serviceName: bellwether
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: bellwether }
  template:
    metadata:
      labels: { app: bellwether }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: bellwether }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: bellwether }
      containers:
        - name: broker
          image: bellwether
          args:
            - serve
            - --id=$(POD_NAME)
            - --listen=0.0.0.0:7001
            - --advertise=$(POD_NAME).bellwether:7001
            - --peer-listen=0.0.0.0:7101
            - --peers=bellwether-0=bellwether-0.bellwether:7101,bellwether-1=bellwether-1.bellwether:7101,bellwether-2=bellwether-2.bellwether:7101
            - --http-listen=0.0.0.0:9701
            - --data=/data
            - --tls-dir=/certs/$(POD_NAME)
            - --require-tls
            - --admins=admin
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          ports:
            - { name: clients, containerPort: 7001 }
            - { name: peers, containerPort: 7101 }
            - { name: http, containerPort: 9701 }
          # Allows up to 30 minutes for startup, because loading a large data directory can be slow.
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            periodSeconds: 10
            failureThreshold: 180
          # Checks only that the process responds, because a restart does not fix readiness failures.
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: { cpu: '1', memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certs, mountPath: /certs, readOnly: true }
      volumes:
        - name: certs
          secret:
            secretName: bellwether-certs
            defaultMode: 288 # 0440
            items:
              - { key: ca.crt, path: bellwether-0/ca.crt }
              - { key: 0.crt, path: bellwether-0/broker.crt }
              - { key: 0.key, path: bellwether-0/broker.key }
              - { key: ca.crt, path: bellwether-1/ca.crt }
              - { key: 1.crt, path: bellwether-1/broker.crt }
              - { key: 1.key, path: bellwether-1/broker.key }
              - { key: ca.crt, path: bellwether-2/ca.crt }
              - { key: 2.crt, path: bellwether-2/broker.crt }
              - { key: 2.key, path: bellwether-2/broker.key }
  # Never restore a single broker's volume from a snapshot. The broker would lose its recent Raft votes and log entries,
  # which can cause the loss of committed records.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
