#!/usr/bin/env bash
# Checks the chart, its alert rules and its dashboards, without a cluster: check.sh FOLDER [PROGRAMS]
#
# FOLDER is for everything that is installed here. With PROGRAMS, the directory of the binaries, they check the configuration that the
# chart writes. Rules are tried with `promtool` where that is installed; Debian has it in the package prometheus.
set -euo pipefail
if [ $# -lt 1 ] || [ $# -gt 2 ]; then
    echo "usage: $0 FOLDER [PROGRAMS]" >&2
    exit 2
fi
mkdir -p "$1"
work=$(cd "$1" && pwd)
export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1
if [ $# -eq 2 ]; then
    ASSENT_PROGRAMS=$(cd "$2" && pwd)
    export ASSENT_PROGRAMS
fi
cd "$(dirname "${BASH_SOURCE[0]}")"

[ -x "$work/venv/bin/pip" ] || "${PYTHON:-python3}" -m venv "$work/venv"
"$work/venv/bin/pip" install --quiet -r requirements.txt
bin=$work/venv/bin
"$bin/mypy" --config-file= --strict --ignore-missing-imports --cache-dir "$work/mypy" .
"$bin/python" -m unittest
