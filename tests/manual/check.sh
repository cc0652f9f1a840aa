#!/usr/bin/env bash
# Runs the README, the quick start, the single-node walkthrough, the policy recipes and the support example, and checks the installation page:
#
#   check.sh DIRECTORY PROGRAMS
#
# DIRECTORY is the one in which sdk/python/check.sh has installed the tools and the SDK. PROGRAMS has the five programs.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 2 "$@"
python=$work/venv/bin/python

# The README's test spends most of its time in pip, so it runs concurrently with the others.
log=$(mktemp)
trap 'wait; cat "$log"; rm -f "$log"' EXIT
"$python" readme.py "$programs" >"$log" 2>&1 &
readme=$!
PYTHONPATH=$work/site "$python" quick_start.py "$programs"
PYTHONPATH=$work/site "$python" recipes.py "$programs"
"$python" local_node.py "$programs"
"$python" install.py
wait "$readme"
