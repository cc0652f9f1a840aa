#!/usr/bin/env bash
# Imports OpenAPI descriptions, calls every tool through a node and a gateway, and has openapi-core validate the requests:
#
#   check.sh DIRECTORY PROGRAMS DESCRIPTIONS
#
# The dependencies are installed in DIRECTORY. PROGRAMS has `assentd`, `assent` and `assent-gateway`. Each subdirectory of DESCRIPTIONS has
# one description at its top. All requests go to a server on loopback.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
descriptions=$(realpath -m "${3:-.}")
begin_check 3 3 "$@"

pip_install "$work/venv" -r requirements.txt
PYTHONPATH=..:../../sdk/python/src "$work/venv/bin/python" run.py "$descriptions"
