# Three servers on three nodes. Create the secret `rxraft` first: see docs/operate/containers.md.

# Each pod has its own file: a pod that lost its volume keeps its name, but needs a new id.
# Set "existing" to true once the cluster runs: a server then refuses an empty volume.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rxraft
data:
  rxraft-0.json: |
    {
      "id": "a",
      "existing": false,
      "member": [
        "a=rxraft-0.rxraft-peers:7001,http://rxraft-0.rxraft-peers:8001",
        "b=rxraft-1.rxraft-peers:7001,http://rxraft-1.rxraft-peers:8001",
        "c=rxraft-2.rxraft-peers:7001,http://rxraft-2.rxraft-peers:8001"
      ]
    }
  rxraft-1.json: |
    {
      "id": "b",
      "existing": false,
      "member": [
        "a=rxraft-0.rxraft-peers:7001,http://rxraft-0.rxraft-peers:8001",
        "b=rxraft-1.rxraft-peers:7001,http://rxraft-1.rxraft-peers:8001",
        "c=rxraft-2.rxraft-peers:7001,http://rxraft-2.rxraft-peers:8001"
      ]
    }
  rxraft-2.json: |
    {
      "id": "c",
      "existing": false,
      "member": [
        "a=rxraft-0.rxraft-peers:7001,http://rxraft-0.rxraft-peers:8001",
        "b=rxraft-1.rxraft-peers:7001,http://rxraft-1.rxraft-peers:8001",
        "c=rxraft-2.rxraft-peers:7001,http://rxraft-2.rxraft-peers:8001"
      ]
    }
---
apiVersion: v1
kind: Service
metadata:
  name: rxraft-peers
spec:
  clusterIP: None
  # Servers must find each other to become ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: rxraft }
  ports:
    - { name: peers, port: 7001 }
    - { name: http, port: 8001 }
---
# For clients: leads to ready servers only.
apiVersion: v1
kind: Service
metadata:
  name: rxraft
spec:
  selector: { app.kubernetes.io/name: rxraft }
  ports:
    - { name: http, port: 8001 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rxraft
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: rxraft }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rxraft
spec:
  serviceName: rxraft-peers
  replicas: 3
  # One server alone never becomes ready, so all must start together.
  podManagementPolicy: Parallel
  # Replaces one pod at a time, and waits until it has been ready for 10 s.
  updateStrategy: { type: RollingUpdate }
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: rxraft }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rxraft }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # Remove this to try the cluster on fewer than three nodes.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: rxraft }
      containers:
        - name: rxraft
          image: registry.example/rxraft:0.2.0
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: RXRAFT_CONFIG, value: /etc/rxraft/$(POD).json }
            - { name: RXRAFT_SECRET_FILE, value: /run/secrets/rxraft/cluster.secret }
            - { name: RXRAFT_ACCESS_FILE, value: /run/secrets/rxraft/access.txt }
            - { name: RXRAFT_LOG_FORMAT, value: json }
            - { name: RXRAFT_SERVERS, value: 'http://127.0.0.1:8001' }
          ports:
            - { name: peers, containerPort: 7001 }
            - { name: http, containerPort: 8001 }
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 300
          # Not /readyz: a restart does not help a server without a leader.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
          # Three failures outlast an election.
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          lifecycle:
            # Gives the service time to stop sending clients here.
            preStop:
              exec: { command: [sleep, '5'] }
          # No CPU limit: a throttled leader misses its heartbeats.
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rxraft }
            - { name: config, mountPath: /etc/rxraft, readOnly: true }
            - { name: secrets, mountPath: /run/secrets/rxraft, readOnly: true }
      volumes:
        - name: config
          configMap: { name: rxraft }
        - name: secrets
          secret: { secretName: rxraft }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
