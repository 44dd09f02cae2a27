# The Helm chart. `config/deploy/manifests` generates the plain manifests from it.
apiVersion: v2
name: onsale
description: A ticketing backend for high-demand on-sales
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.31.0-0"
