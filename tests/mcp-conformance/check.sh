#!/usr/bin/env bash
# Runs the official MCP conformance suite against its reference server: directly, through /mcp/SERVER and through /mcp.
#
#   check.sh DIRECTORY PROGRAMS
#
# DIRECTORY is created or reused, and holds what is installed and the results. PROGRAMS has `assentd`, `assent` and `assent-gateway`.
# The npm package lacks the reference server, so it comes from the suite's repository, or from the clone in ASSENT_MCP_CONFORMANCE_GIT.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 2 "$@"

# The commit of the version in package.json.
commit=c321dd32035556e6769d3724a8ee97d87c3faaac
repository=${ASSENT_MCP_CONFORMANCE_GIT:-$work/source}
if [[ -z ${ASSENT_MCP_CONFORMANCE_GIT:-} ]] && ! git -C "$repository" cat-file -e "$commit" 2>/dev/null; then
    git init --quiet --bare "$repository"
    git -C "$repository" fetch --quiet --depth 1 https://github.com/modelcontextprotocol/conformance "$commit" ||
        skip "needs GitHub, or a clone of modelcontextprotocol/conformance in ASSENT_MCP_CONFORMANCE_GIT"
fi

cp package.json package-lock.json "$work"
(cd "$work" && run_npm ci)
# The only change: the server would listen on every interface.
git -C "$repository" show "$commit:examples/servers/typescript/everything-server.ts" |
    sed "s/^app.listen(PORT, /app.listen(PORT, '127.0.0.1', /" >"$work/server.ts"

PYTHONPATH=.. python3 check.py "$work" "$programs"
