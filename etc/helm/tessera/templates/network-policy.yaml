{{- if (.Values.networkPolicy).enabled }}
# Egress stays open, because the chart does not know the addresses of backup stores and replication sources.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "tessera.name" . }}
  labels: {{- include "tessera.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "tessera.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # This rule names no ports, because `tessera scale` adds some.
    - from:
        - podSelector:
            matchLabels: {{- include "tessera.selector" . | nindent 14 }}
    - ports:
        - port: 3306
        {{- range .Values.networkPolicy.extraClientPorts }}
        - port: {{ . }}
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - port: 3380
      {{- with .Values.networkPolicy.consoleFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
