{{- if and .Values.controller.enabled .Values.rbac.enabled }}
{{- $entries := include "konsul.entryResources" . -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "konsul.clusterMetadata" (list . "controller") | nindent 2 }}
rules:
  # Catalog sync and injection.
  - {apiGroups: [""], resources: [pods, services, namespaces, serviceaccounts], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [limitranges, resourcequotas], verbs: [list]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [konsul-injector], verbs: [list, watch]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  # Guarded deployments: the condition of a pod's readiness gate, the Deployment that gets the events, and whether its old pods can return.
  - {apiGroups: [""], resources: [pods/status], verbs: [patch]}
  - {apiGroups: [apps], resources: [deployments], verbs: [get]}
  - {apiGroups: [apps], resources: [replicasets], verbs: [list]}
  # For konsulctl check: why pods were refused, and whether Cilium or Calico bypasses the sidecars.
  - {apiGroups: [""], resources: [events], verbs: [list, watch]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [cilium-config], verbs: [get]}
  - {apiGroups: [crd.projectcalico.org], resources: [felixconfigurations], resourceNames: [default], verbs: [get]}
  # What sidecars mount. Server-side apply is authorized by name, even when it creates the object.
  - {apiGroups: [""], resources: [configmaps], resourceNames: [konsul-ca-roots], verbs: [list, watch, create, patch]}
  {{- with include "konsul.redisSecret" . }}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ . }}{{ with include "konsul.redisUserSecret" $ }}, {{ . }}{{ end }}]
    verbs: [get, create, patch]
  {{- end }}
  # This role owns those copies, so that uninstalling removes them.
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [konsul-controller], verbs: [get]}
  # The webhooks' CA bundles.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [konsul-injector]
    verbs: [get, patch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [konsul-validator]
    verbs: [get, patch]
  # Custom resources.
  - {apiGroups: [konsul.io], resources: [{{ $entries }}, konsulclusters], verbs: [get, list, watch]}
  - {apiGroups: [konsul.io], resources: [{{ replace "," "/status," $entries }}/status, konsulclusters/status], verbs: [update, patch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [httproutes, grpcroutes, referencegrants], verbs: [get, list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [httproutes/status, grpcroutes/status], verbs: [update, patch]}
  {{- if (.Values.peering).enabled }}
  - {apiGroups: [konsul.io], resources: [peeringacceptors, peeringdialers], verbs: [list, watch]}
  - {apiGroups: [konsul.io], resources: [peeringacceptors/status, peeringdialers/status], verbs: [patch]}
  {{- end }}
  {{- if include "konsul.gatewayAPI" . }}
  # Gateways, their certificates and parameters, and the objects that run them.
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses, gateways], verbs: [list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses/status, gateways/status], verbs: [patch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [listenersets, backendtlspolicies, tlsroutes, tcproutes], verbs: [list, watch]}
  - apiGroups: [gateway.networking.k8s.io]
    resources: [listenersets/status, backendtlspolicies/status, tlsroutes/status, tcproutes/status]
    verbs: [patch]
  - {apiGroups: [konsul.io], resources: [routefilters], verbs: [list, watch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [list, watch]}
  - {apiGroups: [""], resources: [secrets, services, serviceaccounts], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [apps], resources: [deployments], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, create, patch, delete]}
  # Annotating a pod makes the kubelet update its certificates.
  - {apiGroups: [""], resources: [pods], verbs: [patch]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "konsul.metadata" (list . "controller") | nindent 2 }}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [konsul-controller], verbs: [get, update]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [konsul-webhook-tls], verbs: [get, update]}
  # For konsulctl check: a dry run that makes the API server call the webhook.
  - {apiGroups: [konsul.io], resources: [servicedefaults], resourceNames: [konsul-webhook-probe], verbs: [create, patch]}
  {{- if (.Values.peering).enabled }}
  # Peering tokens, in Secrets of any name.
  - {apiGroups: [""], resources: [secrets], verbs: [get, create, update]}
  {{- end }}
  # A KonsulCluster's node agents, unless the chart runs them.
  - {apiGroups: [apps], resources: [daemonsets], resourceNames: [konsul-agent], verbs: [list]}
  - {apiGroups: [apps], resources: [daemonsets], resourceNames: [konsul-cluster-agent], verbs: [create, patch, delete]}
  # Scaling the servers. A removed server's data cannot be used again; the first server is never removed.
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [konsul-server], verbs: [get, patch]}
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    resourceNames: [{{ range $i := untilStep 1 7 1 }}{{ if gt $i 1 }}, {{ end }}data-konsul-server-{{ $i }}{{ end }}]
    verbs: [delete]
{{- range list "ClusterRole" "Role" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ . }}Binding
metadata:
  {{- include (eq . "Role" | ternary "konsul.metadata" "konsul.clusterMetadata") (list $ "controller") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ . }}, name: konsul-controller}
subjects:
  - {kind: ServiceAccount, name: konsul-controller, namespace: {{ $.Release.Namespace | quote }}}
{{- end }}
---
# Extends the built-in roles, so that a namespace's users can manage its mesh configuration.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "konsul.clusterMetadata" (list . "controller" "konsul-edit") | nindent 2 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - {apiGroups: [konsul.io], resources: [{{ $entries }}, routefilters], verbs: [create, update, patch, delete, deletecollection]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "konsul.clusterMetadata" (list . "controller" "konsul-view") | nindent 2 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - {apiGroups: [konsul.io], resources: [{{ $entries }}, konsulclusters, routefilters], verbs: [get, list, watch]}
{{- end }}
