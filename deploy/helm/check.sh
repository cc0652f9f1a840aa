#!/usr/bin/env bash
# Checks the chart, its alert rules and its dashboards, without a cluster: check.sh FOLDER [PROGRAMS]
#
# FOLDER is for everything that is installed here. With PROGRAMS, the directory of the binaries, they check the configuration that the
# chart writes. `promtool` tests the rules.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 1 2 "$@"

pip_install "$work/venv" -r requirements.txt
if [[ -e $TOOLS/deb-prometheus/.installed ]] || can_apt_install; then has promtool || deb_unpack prometheus; fi
bin=$work/venv/bin
"$bin/mypy" --config-file= --strict --ignore-missing-imports --cache-dir "$work/mypy" .
"$bin/python" -m unittest
has promtool || skip "the chart tests passed; the alert rule tests need promtool"
