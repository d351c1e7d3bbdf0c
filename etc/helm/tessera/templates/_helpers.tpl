{{/* The name of the release's objects. Kubernetes appends 11 characters to it in a label of 63. */}}
{{- define "tessera.name" -}}
{{- ternary .Release.Name (print .Release.Name "-tessera") (contains "tessera" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "tessera.selector" -}}
app.kubernetes.io/name: tessera
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "tessera.labels" -}}
{{ include "tessera.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{- define "tessera.secret" -}}
{{- .Values.auth.existingSecret | default (include "tessera.name" .) -}}
{{- end -}}

{{/* The DNS domain in which each pod has a name that outlives its IP address. */}}
{{- define "tessera.domain" -}}
{{- include "tessera.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain -}}
{{- end -}}

{{- define "tessera.peers" -}}
{{- $count := int .Values.hosts -}}
{{- if or (lt $count 1) (eq $count 2) -}}
{{- fail "hosts must be 1 or at least 3, because two cannot form a majority after a failure" -}}
{{- end -}}
{{- range $index := until $count -}}
{{- if $index }},{{ end }}{{ include "tessera.name" $ }}-{{ $index }}.{{ include "tessera.domain" $ -}}
{{- end -}}
{{- end -}}
