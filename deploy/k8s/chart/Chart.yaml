apiVersion: v2
name: konsul-mesh
description: Konsul Mesh, a service mesh with automatic sidecar injection, mutual TLS and intentions
type: application
version: 0.6.0
appVersion: 0.6.0
# Native sidecars, the sleep preStop action and webhook match conditions.
kubeVersion: ">=1.30.0-0"
keywords: [service-mesh, mtls, service-discovery]
