#!/usr/bin/env bash
# Checks the console's pages with prettier and tsc, then tests them in headless Chromium:
#
#   check.sh DIRECTORY PROGRAMS [PYTEST ARGUMENTS...]
#
# The tools are installed in DIRECTORY. PROGRAMS has assentd, assent, assent-verify and assent-console.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"
shift 2
pages=$work/console
export ASSENT_NODE_MODULES=$pages/node_modules

pip_install "$work/venv" -r requirements.txt
# Optional, and much faster than the whole browser.
has chromium-headless-shell || [[ -n ${ASSENT_CHROMIUM:-} ]] || (apt_install chromium-headless-shell) || true
mkdir -p "$pages"
cp package.json package-lock.json "$pages"
run_npm ci --prefix "$pages"

"$pages/node_modules/.bin/prettier" --log-level warn --check '../web/**/*.{js,css,html}' '!../web/vendor/**'
# tsc finds Preact's types only next to node_modules.
rm -rf "$pages/web"
cp -r ../web "$pages/web"
"$pages/node_modules/.bin/tsc" --project "$pages/web"

# Two workers, each with its own ledger and browser, because the tests spend much of their time waiting.
"$work/venv/bin/python" -m pytest -p no:cacheprovider --quiet --numprocesses 2 --dist loadfile "$@"
