"""The .NET library on real pods. eng/k8s/library-scenario.sh runs it."""
