# An application with a guest in each pod, beside the chart's release `brigade` in the namespace `default` (docs/guests.md).
# Copy `annotations`, `initContainers`, `volumes`, the application's `env` and an `fsGroup` into your own Deployment. It needs Kubernetes 1.29.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/name: shop}
  template:
    metadata:
      labels: {app.kubernetes.io/name: shop}
      # Istio's strict mTLS resets calls to a pod's address. The cluster key encrypts this port.
      annotations:
        traffic.sidecar.istio.io/excludeInboundPorts: "7420"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7420"
    spec:
      # The guest stops after the application. Leave it 15 s of these.
      terminationGracePeriodSeconds: 45
      securityContext:
        fsGroup: 65532  # any group lets the guest read its Secret
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        # Put the paths of its probes into the middleware's `skip`, or Kubernetes restarts a busy pod.
        - name: shop
          image: registry.example.com/shop
          env:
            - {name: LIMITER_NODES, value: "127.0.0.1:7421"}
            - {name: LIMITER_FALLBACK, value: "brigade.default.svc.cluster.local:7421"}
            - name: LIMITER_TOKEN
              valueFrom: {secretKeyRef: {name: brigade-guest, key: app.token}}
            - name: LIMITER_CA_PEM
              valueFrom: {secretKeyRef: {name: brigade-guest, key: ca.pem}}
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {cpu: 1, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      initContainers:
        # Give it no probe: the pod would wait for it, and an outage of Brigade would stop the application too.
        - name: brigade
          image: registry.example.com/brigade:0.5.0
          restartPolicy: Always  # a sidecar: it starts before the application, and stops after it
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          args:
            - node
            - --guest
            - --name=$(POD)
            - --peer=[::]:7420
            - --advertise=$(POD_IP)
            - --redis=127.0.0.1:7421
            - --http=127.0.0.1:7422
            - --seed=brigade-0.brigade-nodes.default.svc.cluster.local.:7420
            - --seed=brigade-1.brigade-nodes.default.svc.cluster.local.:7420
            - --seed=brigade-2.brigade-nodes.default.svc.cluster.local.:7420
            - --keys=/etc/brigade/secrets/keys
            - --users=/etc/brigade/secrets/users.yaml
          # One thread decides, so a limit under one core can delay requests. For a Guaranteed pod, raise the requests to the limits.
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: 1, memory: 256Mi}
          securityContext:
            runAsUser: 65532
            runAsGroup: 65532
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            # Its `keys` is the file of `brigade keys guest`.
            - {name: brigade-secrets, mountPath: /etc/brigade/secrets, readOnly: true}
      volumes:
        - name: brigade-secrets
          secret: {secretName: brigade-guest, defaultMode: 0440}  # a node refuses keys that everybody can read
