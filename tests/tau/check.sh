#!/usr/bin/env bash
# Measures which writes of tau2-bench and tau-bench the retail and airline policies refuse:
#
#   check.sh DIRECTORY PROGRAMS BENCHMARKS
#
# The dependencies are installed in DIRECTORY. PROGRAMS has `assentd` and `assent`. BENCHMARKS has the checkouts `tau-bench` and `tau2-bench`.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
benchmarks=$(realpath -m "${3:-.}")
begin_check 3 3 "$@"

pip_install "$work/venv" -r requirements.txt
# Importing tau2-bench would otherwise load a .env file.
PYTHON_DOTENV_DISABLED=1 PYTHONPATH=..:../../sdk/python/src "$work/venv/bin/python" run.py "$programs" "$benchmarks"
