#!/usr/bin/env bash
# Checks the second verifier: check.sh FOLDER PROGRAMS
#
# FOLDER is for what is installed here. PROGRAMS has `assent-verify`, with which it has to agree.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 2 "$@"

pip_install "$work/venv" -r requirements.txt
"$work/venv/bin/mypy" --config-file= --strict --cache-dir "$work/mypy" .
"$work/venv/bin/python" compare.py "$programs"
