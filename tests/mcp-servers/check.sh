#!/usr/bin/env bash
# Checks that MCP servers and clients as people use them work through `assent mcp`, or the gateway, as they do without it:
#
#   check.sh FOLDER PROGRAMS [--latency CALLS | --only SERVER | --first-minutes]
#
# FOLDER is made, or reused, and holds everything that is installed. PROGRAMS has `assentd`, `assent` and `assent-gateway`. With --latency so many
# calls are timed instead, directly and through `assent mcp`. --first-minutes does what somebody does who has just put `assent mcp` into the
# client's configuration.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
[[ $# -eq 2 || ( $# -eq 3 && $3 == --first-minutes ) || ( $# -eq 4 && $3 =~ ^--(latency|only)$ ) ]] || usage
begin_check 2 4 "$@"

pip_install "$work/venv" -r requirements.txt

# Node.js looks for packages beside the file that imports them.
mkdir -p "$work/node"
cp ./*.js ./*.json "$work/node"
(cd "$work/node" && run_npm ci)
# Without these packages, the fetch server runs an unpinned `npm install` in the middle of a call.
reader=$(echo "$work"/venv/lib/*/site-packages/readabilipy/javascript)
[[ -d $reader/node_modules ]] || run_npm install --prefix "$reader" --no-save @mozilla/readability@0.6.0 jsdom@26.1.0 minimist@1.2.8

if [[ ${3:-} == --first-minutes ]]; then
    exec "$work/venv/bin/python" first_minutes.py "$work" "$programs"
fi
PYTHONPATH=.. "$work/venv/bin/python" check.py "$work" "$programs" "${@:3}"
