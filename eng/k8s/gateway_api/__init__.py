"""The Gateway API on real pods. eng/k8s/gateway-scenario.sh runs it."""
