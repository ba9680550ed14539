image:
  repository: brigade
  tag: ""  # of the image; empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Nodes. The first `founders` of them create the cluster and are the seeds of all others: it stays as it was then.
# With `founders: 0`, `settings.seed` names all seeds, as for a cluster that spans regions (docs/reference/kubernetes.md).
replicas: 3
founders: 3

# `preferred` or `required` spreads the pods evenly over zones, and tells each node its zone (docs/reference/kubernetes.md).
zoneSpread: ""
# `required` gives each pod a machine of its own. With `preferred`, pods may share one.
hostSpread: preferred

# Before an upgrade or a rollback, a Job refuses what would stop a pod beside one that is missing (docs/reference/kubernetes.md).
upgradeCheck: true
# That Job's resources. Empty: {requests: {cpu: 10m, memory: 32Mi}, limits: {cpu: 100m, memory: 64Mi}}.
upgradeCheckResources: {}

# Further settings of every node, by the names of its flags (docs/reference/node.md), as `bms-term: 30s`. A value is a string,
# a number, a boolean or a list. It replaces the chart's own flag of that name; `seed` and `http-name` add to the chart's.
settings: {}

# The cluster's DNS domain, for the nodes' full names. Empty: cluster.local, or on `helm upgrade` the names in use.
clusterDomain: ""

# Where nodes listen. "::" is every IPv4 and IPv6 address, and also works on a host without IPv6.
listenAddress: "::"
# Of the Services that clients use, such as PreferDualStack. Empty: the cluster's first family.
ipFamilyPolicy: ""

# Envoy's rate limit service (docs/envoy.md). The port opens when any of `enabled`, `rules` and `existingConfigMap` is set.
# Nodes load changed rules without a restart.
envoy:
  enabled: false  # enough if the rules come later, or from `settings.envoy-xds`
  port: 8081
  # File names and their rules, as YAML or as text: {edge.yaml: {domain: edge, descriptors: [...]}}.
  rules: {}
  # In place of `rules`: the name of a ConfigMap with such files.
  existingConfigMap: ""

# Seconds until Kubernetes kills a node that it stops: 25 more than the setting `grace`, which is 5s here.
terminationGracePeriodSeconds: 30

# The name of a Secret with the files `keys` and `users.yaml` (docs/install.md). The nodes use both, and `tls: auto` unless
# `settings` has `tls` or `tls-cert`. Its files are in /etc/brigade/secrets. If `settings` names `keys` or `users`, the chart
# sets none of the three.
secret: ""

# With true, the chart secures nothing. Unless `settings` does, every pod that reaches the nodes may do everything.
insecure: false

# Limits as in a limits file: [{name: api, rate: 1000/s, burst: 1000}]. An upgrade applies those that you add or change here,
# and deletes none.
limits: []

# Kubernetes refuses a `helm upgrade` that changes either value. To grow the volumes, see "Scaling" in docs/reference/kubernetes.md.
storage:
  size: 1Gi
  className: ""  # empty: the default class

# One thread decides and one writes. Half of the memory limit is the default of the setting `memory-max`.
# A ResourceQuota can demand all four figures. A CPU limit below the request is raised to it, and `null` removes the limit.
resources:
  requests: {cpu: 500m, memory: 256Mi}
  limits: {cpu: 2, memory: 1Gi}

# The chart adds port 7420 to Istio's lists of excluded ports, unless a list is "" here (docs/reference/kubernetes.md).
podAnnotations: {}
nodeSelector: {}
tolerations: []
