# Brigade as the rate limit service of Envoy Gateway (docs/reference/envoy.md#envoy-gateway).
---
# 1. Add to envoy-gateway.yaml in the ConfigMap envoy-gateway-config.
rateLimit:
  backend: {type: Redis, redis: {url: "unused:6379"}}   # required, but not used
provider:
  type: Kubernetes
  kubernetes:
    rateLimitDeployment:
      replicas: 1   # for more, go on with steps 2 and 3
      container:
        image: "REGISTRY/brigade:VERSION"
        resources: {requests: {cpu: 100m, memory: 512Mi}, limits: {cpu: 2, memory: 1Gi}}
      patch:
        type: StrategicMerge
        value:
          spec:
            template:
              spec:
                containers:
                  - name: envoy-ratelimit
                    command: [/brigade, ratelimit, --data, /state, --memory-max, 512MiB, --envoy-charge-after, "*.httproute/default/llm/*.rule-1-*"]
                    args: [--expect, "1"]
                    volumeMounts: [{name: state, mountPath: /state}]
                volumes: [{name: state, emptyDir: {}}]
---
# 2. To share limits between the pods: create this Service, and a Secret brigade-keys whose entry `keys` is a keys file.
apiVersion: v1
kind: Service
metadata: {name: brigade-peers, namespace: envoy-gateway-system}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: envoy-ratelimit}
---
# 3. With step 2: add to the container of step 1, in place of its `args`. Set --expect to more than half of the number of replicas.
args: [--peer, "[::]:7420", --advertise, "$(POD_IP)", --seed-dns, "brigade-peers.envoy-gateway-system.svc.cluster.local:7420", --expect, "1"]
env:
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: BRIGADE_KEYS, valueFrom: {secretKeyRef: {name: brigade-keys, key: keys}}}
