#!/usr/bin/env bash
# Measures what AgentDojo's prompt injections achieve without Assent and with it:
#
#   check.sh FOLDER PROGRAMS
#
# FOLDER is made, or reused, and holds what is installed. PROGRAMS has `assentd` and `assent`.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 2 "$@"

pip_install "$work/venv" -r requirements.txt
PYTHONPATH=..:../../sdk/python/src "$work/venv/bin/python" run.py "$programs"
