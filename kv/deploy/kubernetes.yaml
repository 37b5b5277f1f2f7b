# Three equal servers on three nodes. Create the secret `rxraft` first: see docs/operate/containers.md.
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
  ipFamilyPolicy: PreferDualStack
  selector: { app.kubernetes.io/name: rxraft }
  ports:
    - { name: http, port: 8001 }
    - { name: clients, port: 9001 }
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
  # Replaces one pod at a time, from the last one down. It overlooks an unready pod with a lower
  # number, unless the feature gate MaxUnavailableStatefulSet is on: apply changes only while all are ready.
  # Without `partition`, a deleted pod returns with the old image while a rollout is stuck.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  # Older versions of Kubernetes ignore this with `Parallel`, and go on when the pod is ready.
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: rxraft }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rxraft }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 45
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
          image: registry.example/rxraft:VERSION
          env:
            - { name: RXRAFT_DISCOVER, value: 'rxraft-peers:7001' }
            - { name: RXRAFT_VOTERS, value: '3' }
            # Empty volumes begin a cluster only before this time, such as 2026-05-04T15:00Z.
            - { name: RXRAFT_BOOTSTRAP, value: 'AN_HOUR_AHEAD' }
            - { name: RXRAFT_DATA, value: /var/lib/rxraft/data }
            - { name: RXRAFT_CLIENTS, value: '[::]:9001' }
            - { name: RXRAFT_SECRET_FILE, value: /run/secrets/rxraft/cluster.secret }
            - { name: RXRAFT_CLIENTS_SECRET_FILE, value: /run/secrets/rxraft/clients.secret }
            # `rxraft serve` admits only the tokens of this file to its HTTP API. It needs no RXRAFT_TOKEN.
            - { name: RXRAFT_ACCESS_FILE, value: /run/secrets/rxraft/access.txt }
            # Your own application needs these lines instead, for `admin()`. Without a token, that answers only
            # health checks: no dashboard, metrics, backups or `rxraft status`. No token guards your own routes.
            # First run: kubectl create secret generic rxraft-admin --from-file secrets/admin.token
            # - name: RXRAFT_TOKEN
            #   valueFrom: { secretKeyRef: { name: rxraft-admin, key: admin.token } }
            # The names of the service in other namespaces. Those that end in .local need no entry.
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: RXRAFT_HTTP_HOST, value: 'rxraft.$(NAMESPACE) rxraft.$(NAMESPACE).svc' }
            - { name: RXRAFT_LOG_FORMAT, value: json }
            - { name: RXRAFT_SERVERS, value: 'http://127.0.0.1:8001' }
          ports:
            - { name: peers, containerPort: 7001 }
            - { name: http, containerPort: 8001 }
            - { name: clients, containerPort: 9001 }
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
            # Without `subPath`, so that a changed access file arrives.
            - { name: secrets, mountPath: /run/secrets/rxraft, readOnly: true }
      volumes:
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
