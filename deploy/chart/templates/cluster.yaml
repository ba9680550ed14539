{{- $name := .Release.Name }}
{{- $labels := dict "app.kubernetes.io/name" "brigade" "app.kubernetes.io/instance" $name }}
{{- $envoy := include "brigade.envoy" . | fromJson }}
{{- $arguments := include "brigade.arguments" . | trim }}
# What clients use: any node answers any request.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  {{- with .Values.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: {{- toYaml $labels | nindent 4 }}
  ports:
    - {name: redis, port: 7421}
    - {name: http, port: 7422}
    {{- if $envoy.enabled }}
    - {name: envoy, port: {{ int $envoy.port }}, appProtocol: grpc}
    {{- end }}
---
# What nodes know each other by. Founders must meet before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- toYaml $labels | nindent 4 }}
  ports:
    - {name: peer, port: 7420}
    - {name: gossip, port: 7420, protocol: UDP}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
{{- if .Values.limits }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-limits
  labels: {{- toYaml $labels | nindent 4 }}
data:
  limits.yaml: |
    {{- dict "limits" .Values.limits | toYaml | nindent 4 }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No pod gets ready alone, so they must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
      {{- include "brigade.podAnnotations" . | nindent 6 }}
    spec:
      {{- include "brigade.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.zoneSpread }}
      {{- $policy := get (dict "preferred" "ScheduleAnyway" "required" "DoNotSchedule") (toString .) }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ required "zoneSpread: expected preferred, required or nothing" $policy }}
          labelSelector:
            matchLabels: {{- toYaml $labels | nindent 14 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- $hostSpread := .Values.hostSpread | default "preferred" | toString }}
          {{- if eq $hostSpread "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- toYaml $labels | nindent 18 }}
          {{- else if eq $hostSpread "preferred" }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- toYaml $labels | nindent 20 }}
          {{- else }}
          {{- fail "hostSpread: expected preferred or required" }}
          {{- end }}
      containers:
        - name: brigade
          {{- include "brigade.image" . | nindent 10 }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if .Values.zoneSpread }}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
          args: {{- $arguments | nindent 12 }}
          ports:
            - {name: peer, containerPort: 7420}
            - {name: gossip, containerPort: 7420, protocol: UDP}
            - {name: redis, containerPort: 7421}
            - {name: http, containerPort: 7422}
            {{- if $envoy.enabled }}
            - {name: envoy, containerPort: {{ int $envoy.port }}}
            {{- end }}
          # Over HTTP: /healthz and /readyz ask for no credentials.
          {{- $scheme := eq (include "brigade.protection" $arguments | fromJson).tls "off" | ternary "HTTP" "HTTPS" }}
          # A node opens its ports when it has read its volume.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
          # Kubernetes stops the next pod as soon as this one is ready.
          readinessProbe:
            {{- if $envoy.enabled }}
            # As /readyz, but only once the node has rules.
            httpGet: {path: "/healthcheck?caught_up=true", port: envoy, scheme: {{ $scheme }}}
            {{- else }}
            httpGet: {path: "/readyz?caught_up=true", port: http, scheme: {{ $scheme }}}
            {{- end }}
            periodSeconds: 2
          resources: {{- include "brigade.resources" . | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if .Values.limits }}
            - {name: limits, mountPath: /etc/brigade/limits, readOnly: true}
            {{- end }}
            {{- if .Values.secret }}
            - {name: secret, mountPath: /etc/brigade/secrets, readOnly: true}
            {{- end }}
            {{- if $envoy.configMap }}
            - {name: envoy, mountPath: /etc/brigade/envoy, readOnly: true}
            {{- end }}
      {{- if or .Values.limits .Values.secret $envoy.configMap }}
      volumes:
        {{- if .Values.limits }}
        - name: limits
          configMap: {name: {{ $name }}-limits}
        {{- end }}
        {{- if .Values.secret }}
        - name: secret
          secret: {secretName: {{ .Values.secret | quote }}, defaultMode: 0440}
        {{- end }}
        {{- if $envoy.configMap }}
        - name: envoy
          configMap: {name: {{ $envoy.configMap | quote }}}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ include "brigade.text" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ include "brigade.text" .Values.storage.size }}}
