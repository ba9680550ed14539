{{- /*
What protects nodes with these arguments, as JSON: `keys` and `users` are on or off, and `tls` is required, optional or off.
*/}}
{{- define "brigade.protection" -}}
{{- $tls := regexMatch "--tls(-cert)?=" . | ternary "required" "off" }}
{{- $tls = regexFind "--tls=(optional|off)" (lower .) | trimPrefix "--tls=" | default $tls }}
{{- dict "keys" (contains "--keys=" . | ternary "on" "off") "users" (contains "--users=" . | ternary "on" "off") "tls" $tls | toJson }}
{{- end }}

{{- /*
The flags with which the chart secures the nodes, as JSON. Fails if the nodes would be open without `insecure`.

Values that name `keys` or `users` get no flag from the chart. Argo CD cannot see the installed release, and an added flag
could lock its clients out.
*/}}
{{- define "brigade.securityFlags" -}}
{{- $named := dict }}
{{- $arguments := list }}
{{- range $flag, $value := .Values.settings }}
  {{- if not (kindIs "invalid" $value) }}
    {{- $_ := set $named (eq $flag "tls-cert" | ternary "tls" $flag) true }}
    {{- $arguments = append $arguments (include "brigade.flag" (list $flag $value)) }}
  {{- end }}
{{- end }}
{{- $insecure := or .Values.insecure (has "--insecure=true" $arguments) }}
{{- $own := dict }}
{{- if and .Values.secret (not (or $insecure $named.keys $named.users)) }}
  {{- $own = dict "keys" "/etc/brigade/secrets/keys" "users" "/etc/brigade/secrets/users.yaml" }}
  {{- if not $named.tls }}{{ $_ := set $own "tls" "auto" }}{{ end }}
{{- end }}
{{- range $flag, $value := $own }}{{ $arguments = append $arguments (printf "--%s=%s" $flag $value) }}{{ end }}
{{- $next := include "brigade.protection" (join " " $arguments) | fromJson }}
{{- with include "brigade.installedArguments" . }}
  {{- include "brigade.checkUpgrade" (list (include "brigade.protection" . | fromJson) $next $named $insecure) }}
{{- end }}
{{- if and (not $insecure) (has "off" (list $next.keys $next.users)) }}
  {{- if or $named.keys $named.users }}
    {{- fail "settings: name both `keys` and `users`, or neither to use those of `secret`, or set `insecure: true`" }}
  {{- end }}
  {{- fail (include "brigade.secretAdvice" .) }}
{{- end }}
{{- if and (eq $next.users "on") (not (or $named.tls $own.tls)) }}
  {{- fail "settings.users needs settings.tls, or access tokens travel in the clear: set `tls: auto` for a new cluster, `tls: optional` until all clients use TLS, or `tls: off` if a service mesh encrypts" }}
{{- end }}
{{- toJson $own }}
{{- end }}

{{- /*
Fails if an upgrade would change a protection that `settings` does not name. An added one locks clients out, and a dropped one
opens the cluster. Given as (list INSTALLED NEXT NAMED INSECURE).
*/}}
{{- define "brigade.checkUpgrade" -}}
{{- $installed := index . 0 }}
{{- $next := index . 1 }}
{{- $named := index . 2 }}
{{- $insecure := index . 3 }}
{{- range $flag := list "keys" "users" }}
  {{- if and (eq (get $installed $flag) "off") (not $insecure) }}
    {{- fail (printf "the installed nodes run without --%s: set `insecure: true` to keep their clients working, and then follow \"Secure a running cluster\" in docs/security.md" $flag) }}
  {{- else if not (or (get $named $flag) (eq (get $installed $flag) (get $next $flag))) }}
    {{- fail (printf "this upgrade would drop --%s from the installed nodes: keep `secret` and leave out `insecure`, or set settings.%s to its file, or to `off`" $flag $flag) }}
  {{- end }}
{{- end }}
{{- if or $named.tls (eq $installed.tls $next.tls) }}
{{- else if eq $installed.tls "required" }}
  {{- fail "this upgrade would turn off TLS, which clients use: keep `tls: auto` or `tls-cert` in settings" }}
{{- else }}
  {{- fail (printf "this upgrade could lock out clients, because TLS is %s at the installed nodes: in settings, set `tls: optional` until all clients use TLS and then `tls: auto`, or `tls: off` if a service mesh encrypts" $installed.tls) }}
{{- end }}
{{- end }}

{{- define "brigade.secretAdvice" -}}
the nodes need a Secret with a keys file and a users file. Make one:

    mkdir -m 700 secrets
    brigade keys new secrets/keys
    brigade keys ca secrets/keys > secrets/ca.pem
    brigade user new ops --may operate secrets/users.yaml > secrets/ops.token
    brigade user new app --may decide secrets/users.yaml > secrets/app.token
    kubectl create secret generic {{ .Release.Name }} --namespace {{ .Release.Namespace }} --from-file=secrets

Then pass --set secret={{ .Release.Name }}. To keep a cluster open, or for a trial, pass --set insecure=true: every pod may then change limits and read bills.
{{- end }}
