{{- if not .Values.auth.existingSecret }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace (include "tessera.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tessera.name" . }}
  labels: {{- include "tessera.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, so their passwords must too.
    helm.sh/resource-policy: keep
data:
  {{- range list "cluster-secret" "root-password" "password" }}
  {{ . }}: {{ get $stored . | default (randAlphaNum 40 | b64enc) | quote }}
  {{- end }}
{{- end }}
