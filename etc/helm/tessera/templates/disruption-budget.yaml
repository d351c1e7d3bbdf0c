apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "tessera.name" . }}
  labels: {{- include "tessera.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "tessera.selector" . | nindent 6 }}
