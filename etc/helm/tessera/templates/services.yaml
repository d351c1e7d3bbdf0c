# Clients reach the ready pods through this service.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tessera.name" . }}
  labels: {{- include "tessera.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.service.annotations | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "tessera.selector" . | nindent 4 }}
  ports:
    - {name: mysql, port: {{ .Values.service.port }}, targetPort: mysql}
---
# This service gives the pods their names. They must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tessera.name" . }}-peers
  labels: {{- include "tessera.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "tessera.selector" . | nindent 4 }}
  ports:
    - {name: console, port: 3380, targetPort: console}
