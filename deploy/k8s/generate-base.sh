#!/usr/bin/env bash
# generate-base.sh [DIR]: renders the chart with base-values.yaml into the manifests of base/, or into DIR. Needs helm.
set -euo pipefail
here=$(dirname "$0")
out=${1:-$here/base} work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

helm template konsul "$here/chart" --namespace konsul-system --values "$here/base-values.yaml" --output-dir "$work" >/dev/null
find "$work" -name '*.yaml' | while read -r file; do
  # kustomize sets the namespace, and would not update a checksum when an overlay changes the ConfigMap.
  {
    echo "# Generated from the chart by generate-base.sh. Do not edit."
    sed -e 1d -e '/^# Source: /d' -e '/^$/d' -e '/^  namespace: /d' -e '/app.kubernetes.io\/instance: /d' \
      -e '/^      annotations:$/d' -e '/checksum\/config: /d' -e 's/managed-by: Helm$/managed-by: kustomize/' "$file"
  } >"$out/${file##*/}"
done
