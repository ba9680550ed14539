{{- if ne (toString .Values.upgradeCheck) "false" }}
{{- /* Programs before 0.4.0 cannot run beside this one. The Job has no token to ask for their version, so this goes by the tag. */}}
{{- if and .Release.IsUpgrade (int .Values.replicas) (not (regexMatch `:v?0\.[0-4]\.\d` (include "brigade.image" .))) }}
  {{- /* The first pod is the last to be replaced. */}}
  {{- $pod := lookup "v1" "Pod" .Release.Namespace (printf "%s-0" .Release.Name) }}
  {{- range $container := dig "spec" "containers" list $pod }}
    {{- if and (eq $container.name "brigade") (regexMatch `:v?0\.[0-3]\.\d` $container.image) (not $pod.metadata.deletionTimestamp) }}
      {{- fail (printf "the installed nodes run %s, so a rolling upgrade would stop at the first pod. Stop all nodes, then start the new program on each: run this `helm upgrade` with `--set replicas=0`, and then with `--set replicas=%d`. To avoid the stop, upgrade to 0.4.0 first" $container.image (int $.Values.replicas)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $peers := include "brigade.peerDomain" . }}
{{- $pods := list }}
{{- /* Also the first of the pods that a lower `replicas` would delete. */}}
{{- range $i := until (int (add .Values.replicas 4)) }}
  {{- $pods = append $pods (printf "%s-%d.%s:7422" $.Release.Name $i $peers) }}
{{- end }}
{{- /* Not the nodes' labels: their Services and their disruption budget must not count this pod. */}}
{{- $labels := dict "app.kubernetes.io/name" "brigade-upgrade-check" "app.kubernetes.io/instance" .Release.Name }}
{{- /* A ResourceQuota on CPU or memory rejects a pod that lacks one of these. */}}
{{- $resources := dict "requests" (dict "cpu" "10m" "memory" "32Mi") "limits" (dict "cpu" "100m" "memory" "64Mi") }}
# The StatefulSet's controller would stop a pod while an earlier one is missing, or delete several voters at once.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-check
  labels: {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
      # A sidecar would keep the Job from ending.
      annotations: {sidecar.istio.io/inject: "false", linkerd.io/inject: disabled}
    spec:
      {{- include "brigade.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: check
          {{- include "brigade.image" . | nindent 10 }}
          args: [health, --rollout={{ int .Values.replicas }}, {{ printf "--node=%s" (join "," $pods) | quote }}]
          resources: {{- toYaml (.Values.upgradeCheckResources | default $resources) | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
{{- end }}
