#!/usr/bin/env bash
# Runs the commands of the README, the quick start and the single-node walkthrough, and checks the installation page:
#
#   check.sh DIRECTORY PROGRAMS
#
# DIRECTORY is the one in which sdk/python/check.sh has installed the tools and the SDK. PROGRAMS has the five programs.
set -euo pipefail
[[ $# -eq 2 ]] || { sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2; }
tools=$(cd "$1" && pwd)
programs=$(cd "$2" && pwd)
python=$tools/venv/bin/python
export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1
cd "$(dirname "${BASH_SOURCE[0]}")"

# The README's test spends most of its time in pip, so it runs concurrently with the others.
log=$(mktemp)
trap 'wait; cat "$log"; rm -f "$log"' EXIT
"$python" readme.py "$programs" >"$log" 2>&1 &
readme=$!
PYTHONPATH=$tools/site "$python" quick_start.py "$programs"
"$python" local_node.py "$programs"
"$python" install.py
wait "$readme"
