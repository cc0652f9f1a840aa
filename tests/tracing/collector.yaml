# What the collector's own builder makes for check.sh: traces in over OTLP, out into a file, and nothing else.
dist:
  name: otelcol
  module: assent.test/otelcol
receivers:
  - gomod: go.opentelemetry.io/collector/receiver/otlpreceiver v0.165.0
exporters:
  - gomod: github.com/open-telemetry/opentelemetry-collector-contrib/exporter/fileexporter v0.165.1
