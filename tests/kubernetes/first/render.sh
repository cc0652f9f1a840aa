#!/usr/bin/env bash
# Makes of the chart's manifests what the first image needs: helm install --post-renderer render.sh --post-renderer-args IMAGE
set -euo pipefail

folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cat >"$folder/rendered.yaml"
sed "s|FIRST|$1|" "$(dirname "${BASH_SOURCE[0]}")/kustomization.yaml" >"$folder/kustomization.yaml"
kubectl kustomize "$folder"
