{{- if .Values.metrics.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "tessera.name" . }}
  labels: {{- merge (include "tessera.labels" . | fromYaml) .Values.metrics.podMonitorLabels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "tessera.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: console
      relabelings:
        # The alert rules expect one job for each cluster, whose name begins with "tessera".
        - {targetLabel: job, replacement: tessera/{{ .Release.Namespace }}/{{ .Release.Name }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
