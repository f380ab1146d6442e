{{/* The plural names of the custom resources that become config entries. */}}
{{- define "konsul.entryResources" -}}
{{- list "serviceintentions" "servicedefaults" "servicerouters" "servicesplitters" "serviceresolvers" "ratelimits" "proxydefaults"
  "meshes" "jwtproviders" "ingressgateways" "terminatinggateways" "exportedservices" | join ", " }}
{{- end }}
