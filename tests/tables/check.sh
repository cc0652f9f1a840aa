#!/usr/bin/env bash
# Checks that DuckDB and pyarrow read the feed and the listings without options:
#
#   check.sh DIRECTORY PROGRAMS SAMPLES
#
# DIRECTORY is for what is installed. PROGRAMS has `assentd` and `assent`. SAMPLES has feed events of every entry type.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
samples=$(realpath "${3:-.}")
begin_check 3 3 "$@"

pip_install "$work/venv" duckdb==2.0.1 pyarrow==27.0.0
PYTHONPATH=.. exec "$work/venv/bin/python" check.py "$programs" "$samples"
