#!/usr/bin/env bash
# Builds assent-verify.html, and compares its results in Chromium with the command line's:
#
#   check.sh DIRECTORY PROGRAMS [PYTEST ARGUMENTS...]
#
# The tools are installed in DIRECTORY. PROGRAMS has assentd, assent and assent-verify.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"
shift 2
export ASSENT_VERIFY_PAGE=$work/assent-verify.html ASSENT_NODE_MODULES=$work/node_modules

"$root/verifier/browser/build.sh" "$work" --lint
has openssl || apt_install openssl
has chromium || has chromium-headless-shell || [[ -n ${ASSENT_CHROMIUM:-} ]] || apt_install chromium-headless-shell
# The versions are those of the console's tests.
pip_install "$work/venv" -r "$root/console/browser-tests/requirements.txt"
cp "$root"/console/browser-tests/package{,-lock}.json "$work"
run_npm ci --prefix "$work"

"$work/node_modules/.bin/prettier" --log-level warn --check "$root/verifier/browser/web"
"$work/venv/bin/python" -m pytest -p no:cacheprovider --quiet "$@"
