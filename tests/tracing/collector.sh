#!/usr/bin/env bash
# Builds an OpenTelemetry Collector into a cache folder, once for each version, and prints where it is.
# The optional argument is a directory with another collector.yaml.
set -euo pipefail

version=0.165.0
here=$(cd "${1:-$(dirname "$0")}" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/assent-otelcol/$version-${here##*/}
go=$(command -v go || echo /usr/local/go/bin/go)

if ! [[ -x $cache/otelcol ]]; then
    mkdir -p "$cache"
    work=$(mktemp -d "$cache/work.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    # The builder asks for `go` by name.
    export PATH=${go%/*}:$PATH
    sed "s|^dist:|dist:\n  output_path: $work/source|" "$here/collector.yaml" > "$work/collector.yaml"
    {
        GOBIN=$work nice -n 19 go install "go.opentelemetry.io/collector/cmd/builder@v$version"
        nice -n 19 "$work/builder" --config "$work/collector.yaml"
    } >&2
    mv "$work/source/otelcol" "$cache/otelcol"
fi
echo "$cache/otelcol"
