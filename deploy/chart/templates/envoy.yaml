{{- $envoy := include "brigade.envoy" . | fromJson }}
{{- $labels := dict "app.kubernetes.io/name" "brigade" "app.kubernetes.io/instance" .Release.Name }}
{{- if $envoy.enabled }}
# One address for each ready node. Envoy keeps its connections open, so behind one address it would ask only one node.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-envoy
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  clusterIP: None
  {{- with .Values.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: {{- toYaml $labels | nindent 4 }}
  ports:
    - {name: envoy, port: {{ int $envoy.port }}, appProtocol: grpc}
{{- end }}
{{- if and $envoy.configMap (not .Values.envoy.existingConfigMap) }}
---
# Nodes read the mounted files again when they change, so the pods carry no checksum of them and are not restarted.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $envoy.configMap }}
  labels: {{- toYaml $labels | nindent 4 }}
{{- $files := dict }}
{{- range $file, $rules := .Values.envoy.rules }}
{{- if $rules }}{{ $_ := set $files $file (kindIs "string" $rules | ternary $rules (toYaml $rules)) }}{{ end }}
{{- end }}
data: {{- toYaml $files | nindent 2 }}
{{- end }}
