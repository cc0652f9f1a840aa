#!/usr/bin/env bash
# Checks `assent feed` against OCSF's schema and a real OpenTelemetry Collector:
#
#   check.sh DIRECTORY PROGRAMS SAMPLES
#
# DIRECTORY is for everything that is installed and kept. PROGRAMS has `assentd` and `assent`. SAMPLES has events of every entry type;
# `make test-siem` generates it. Needs Go and its module proxy to build the collector once.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
samples=$(realpath "${3:-.}")
begin_check 3 3 "$@"

# ocsf-json-schema contains OCSF's releases, and converts a class to JSON Schema.
pip_install "$work/venv" ocsf-json-schema==1.2.0 jsonschema==4.26.0
collector=$(../tracing/collector.sh)
export NO_PROXY=127.0.0.1 no_proxy=127.0.0.1
PYTHONPATH=.. exec "$work/venv/bin/python" check.py "$work" "$programs" "$samples" "$collector"
