#!/usr/bin/env bash
# Builds the OpenTelemetry Collector that collector.yaml describes, once, and prints its path. Needs Go.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
# shellcheck source=scripts/tools.sh
source ../../scripts/tools.sh

readonly BUILDER=go.opentelemetry.io/collector/cmd/builder@v0.165.0
name=otelcol-$(cat - collector.yaml <<<"$BUILDER" | sha256sum | cut -c 1-12)

build() {
    PATH=$PATH:/usr/local/go/bin
    need_go "the OpenTelemetry Collector"
    mkdir "$TOOLS/$name" &&
        sed "s|^dist:|dist:\n  output_path: $TOOLS/$name/bin|" collector.yaml >"$TOOLS/$name/collector.yaml" &&
        go run "$BUILDER" --config "$TOOLS/$name/collector.yaml"
}

cached_install "$name" build
echo "$TOOLS/$name/bin/otelcol"
