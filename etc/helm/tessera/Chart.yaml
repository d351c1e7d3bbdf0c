apiVersion: v2
name: tessera
description: A sharded and replicated SQL database that speaks the MySQL protocol
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: ">= 1.27.0-0"
