{{- /* One value as a node reads it. Helm loads every number of a values file as a float, and would print 5.36870912e+08. */}}
{{- define "brigade.text" -}}
{{- if kindIs "float64" . }}{{ toJson . }}{{ else }}{{ toString . }}{{ end }}
{{- end }}

{{- /* The flag for one of `settings`, given as (list NAME VALUE). Nothing for null or an empty list. */}}
{{- define "brigade.flag" -}}
{{- $name := first . }}
{{- $items := list }}
{{- $value := index . 1 }}
{{- range $item := kindIs "slice" $value | ternary $value (list $value) }}
  {{- if or (kindIs "map" $item) (kindIs "slice" $item) }}
    {{- fail (printf "settings.%s: expected a string, a number, a boolean, or a list of those" $name) }}
  {{- else if kindIs "invalid" $item }}
  {{- else if and (has $name (list "keys" "users")) (has (toString $item) (list "false" "off")) }}
  {{- else if and (eq (toString $item) "false") (has $name (list "redis" "http" "envoy" "tls" "log-level")) }}
    {{- /* YAML reads an unquoted `off` as false. */}}
    {{- $items = append $items "off" }}
  {{- else }}
    {{- $items = append $items (include "brigade.text" $item) }}
  {{- end }}
{{- end }}
{{- if $items }}--{{ $name }}={{ join "," $items }}{{ end }}
{{- end }}

{{- /* The arguments of the installed nodes, one in each line. Nothing on an install, or if Helm cannot see the cluster. */}}
{{- define "brigade.installedArguments" -}}
{{- if .Release.IsUpgrade }}
  {{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- range $container := dig "spec" "template" "spec" "containers" list $installed }}
    {{- range $container.args }}{{ println . }}{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{- /*
What follows a pod's name in its address. The final dot keeps a resolver from trying its search list, and so the upstream DNS
server, for a pod that has no record.

Unless clusterDomain is set, a release that is installed already keeps what it has: earlier charts wrote short names, which
work under any cluster domain, and an upgrade that guessed the wrong domain would cut the nodes off from each other.
*/}}
{{- define "brigade.peerDomain" -}}
{{- $service := printf "%s-nodes" .Release.Name }}
{{- $domain := printf "%s.%s.svc.%s." $service .Release.Namespace (.Values.clusterDomain | default "cluster.local" | trimAll ".") }}
{{- if not .Values.clusterDomain }}
  {{- range $argument := include "brigade.installedArguments" . | splitList "\n" }}
    {{- if hasPrefix (printf "--advertise=$(POD).%s" $service) $argument }}
      {{- $domain = $argument | trimPrefix "--advertise=$(POD)." | trimSuffix ":7420" }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $domain }}
{{- end }}

{{- /* The values under `envoy` as JSON, with defaults: `helm upgrade --reuse-values` does not bring new ones. */}}
{{- define "brigade.envoy" -}}
{{- $given := .Values.envoy | default dict }}
{{- if and $given.rules $given.existingConfigMap }}
  {{- fail "envoy: set rules or existingConfigMap, not both" }}
{{- end }}
{{- if and $given.rules (not (kindIs "map" $given.rules)) }}
  {{- fail "envoy.rules: expected a map from file names to rules, such as {edge.yaml: {domain: edge, descriptors: [...]}}" }}
{{- end }}
{{- $xds := get (.Values.settings | default dict) "envoy-xds" }}
{{- if and $xds (or $given.rules $given.existingConfigMap) }}
  {{- fail "envoy: rules come from settings.envoy-xds or from files, not from both" }}
{{- end }}
{{- $enabled := or $given.enabled $given.rules $given.existingConfigMap | empty | not }}
{{- $configMap := and $enabled (not $xds) | ternary ($given.existingConfigMap | default (printf "%s-envoy" .Release.Name)) "" }}
{{- dict "enabled" $enabled "port" ($given.port | default 8081) "configMap" $configMap | toJson }}
{{- end }}

{{- define "brigade.image" -}}
image: "{{ .Values.image.repository }}:{{ include "brigade.text" (.Values.image.tag | default .Chart.AppVersion) }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- /* What the pods of the nodes and of the upgrade check have in common. */}}
{{- define "brigade.podSettings" -}}
automountServiceAccountToken: false
# Else a Service by the name of brigade-node would set BRIGADE_NODE_... for everybody.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- /*
The annotations of the nodes' pods. Port 7420 bypasses Istio, whose strict mTLS resets calls to a guest's address.

If the mesh carries that port for the running pods, an upgrade leaves it there: a pod that bypassed the mesh could not talk to them.
*/}}
{{- define "brigade.podAnnotations" -}}
{{- $all := dict }}
{{- /* Nodes apply changed limits when they start. */}}
{{- with .Values.limits }}{{ $_ := set $all "checksum/limits" (toJson . | sha256sum) }}{{ end }}
{{- range $key, $value := .Values.podAnnotations }}{{ $_ := set $all $key (include "brigade.text" $value) }}{{ end }}
{{- $running := dict }}
{{- if .Release.IsUpgrade }}
  {{- $running = lookup "v1" "Pod" .Release.Namespace (printf "%s-0" .Release.Name) | dig "metadata" "annotations" dict }}
{{- end }}
{{- range $key := list "traffic.sidecar.istio.io/excludeInboundPorts" "traffic.sidecar.istio.io/excludeOutboundPorts" }}
  {{- $isCarried := and (hasKey $running "sidecar.istio.io/status") (not (regexMatch "\\b7420\\b" (get $running $key))) }}
  {{- $isDeclined := and (hasKey $all $key) (not (get $all $key)) }}
  {{- if not (or $isCarried $isDeclined) }}
    {{- $_ := set $all $key (printf "%s,7420" (get $all $key) | nospace | splitList "," | compact | uniq | join ",") }}
  {{- end }}
{{- end }}
{{- with $all }}annotations: {{- toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- /* The number for a quantity under `resources`, such as 1Gi, 500m or 1e9, given as (list NAME QUANTITY). */}}
{{- define "brigade.number" -}}
{{- $text := include "brigade.text" (last .) }}
{{- $number := regexFind "^[+]?[0-9.]+([eE][+-]?[0-9]+)?" $text }}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $unit := get $units (trimPrefix $number $text) }}
{{- if not (and $number $unit) }}{{ fail (printf "resources.%s: expected a quantity such as 1Gi or 500m, not %s" (first .) $text) }}{{ end }}
{{- mulf $number $unit }}
{{- end }}

{{- /* A node's resources. Kubernetes would reject a CPU request above the default limit. */}}
{{- define "brigade.resources" -}}
{{- $resources := .Values.resources | default dict | deepCopy }}
{{- $request := get ($resources.requests | default dict) "cpu" }}
{{- $limit := get ($resources.limits | default dict) "cpu" }}
{{- if and $request $limit }}
  {{- if gt (include "brigade.number" (list "requests.cpu" $request) | float64) (include "brigade.number" (list "limits.cpu" $limit) | float64) }}
    {{- $_ := set $resources.limits "cpu" $request }}
  {{- end }}
{{- end }}
{{- toYaml $resources }}
{{- end }}

{{- /* The arguments of a node, as a YAML list. A setting replaces the chart's flag of the same name, or adds to its list. */}}
{{- define "brigade.arguments" -}}
{{- $name := .Release.Name }}
{{- $envoy := include "brigade.envoy" . | fromJson }}
{{- $peers := include "brigade.peerDomain" . }}
{{- $listen := .Values.listenAddress | default "::" | trimAll "[]" }}
{{- $listen = contains ":" $listen | ternary (printf "[%s]" $listen) $listen }}
{{- $seeds := list }}
{{- range $i := until (int (min .Values.founders .Values.replicas)) }}
  {{- $seeds = append $seeds (printf "%s-%d.%s:7420" $name $i $peers) }}
{{- end }}
{{- $names := list (printf "$(POD).%s-nodes" $name) }}
{{- range $service := $envoy.enabled | ternary (list $name (printf "%s-envoy" $name)) (list $name) }}
  {{- $host := printf "%s.%s" $service $.Release.Namespace }}
  {{- $full := printf "%s.svc.%s" $host ($.Values.clusterDomain | default "cluster.local" | trimAll ".") }}
  {{- $names = concat $names (list $service $host (printf "%s.svc" $host) $full) }}
{{- end }}
{{- $own := dict "name" "$(POD)" "data" "/data" "grace" "5s" "advertise" (printf "$(POD).%s:7420" $peers) }}
{{- range $flag, $port := dict "peer" 7420 "redis" 7421 "http" 7422 }}
  {{- $_ := set $own $flag (printf "%s:%d" $listen $port) }}
{{- end }}
{{- if .Values.limits }}{{ $_ := set $own "limits" "/etc/brigade/limits/limits.yaml" }}{{ end }}
{{- $_ := set $own "apply-limits" "true" }}
{{- /* The other half is for what --memory-max does not count. A node takes no less than 16 MiB. */}}
{{- with get (get (.Values.resources | default dict) "limits" | default dict) "memory" }}
  {{- $_ := set $own "memory-max" (max 16777216 (divf (include "brigade.number" (list "limits.memory" .)) 2)) }}
{{- end }}
{{- if $envoy.enabled }}{{ $_ := set $own "envoy" (printf "%s:%d" $listen (int $envoy.port)) }}{{ end }}
{{- if $envoy.configMap }}{{ $_ := set $own "envoy-config" "/etc/brigade/envoy" }}{{ end }}
{{- $own = include "brigade.securityFlags" . | fromJson | merge $own }}
{{- $settings := list }}
{{- range $flag, $value := .Values.settings }}
  {{- with include "brigade.flag" (list $flag $value) }}
    {{- $settings = append $settings . }}
    {{- $_ := unset $own $flag }}
  {{- end }}
{{- end }}
- node
{{- range $flag, $value := $own }}
- --{{ $flag }}={{ $value }}
{{- end }}
- --http-name={{ join "," $names }}
{{- if $seeds }}
- --seed={{ join "," $seeds }}
{{- else if and (int .Values.replicas) (not (regexMatch "--seed(-dns)?=[^ ]" (join " " $settings))) }}
  {{- fail "founders: 0 needs settings.seed, or each pod would be a cluster of its own" }}
{{- end }}
{{- if and .Values.zoneSpread (not (contains "--zone=" (join " " $settings))) }}
{{- /* Two arguments, because ZONE is empty for a pod without the label, and `--zone=` would take the next flag as its value. */}}
- --zone
- $(ZONE)
{{- end }}
{{- if .Values.insecure }}
- --insecure
{{- end }}
{{- range $settings }}
- {{ quote . }}
{{- end }}
{{- end }}
