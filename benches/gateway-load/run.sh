#!/usr/bin/env bash
# Times a tool of the gateway beside the same tool called directly, with three nodes: run.sh FOLDER PROGRAMS [CALLS]
#
# FOLDER is for the cluster; it must be new. PROGRAMS has all programs, assent-fleet-demo too.
set -euo pipefail
if [ $# -lt 2 ]; then
    echo "usage: $0 FOLDER PROGRAMS [CALLS]" >&2
    exit 2
fi
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mkdir "$1"
work=$(cd "$1" && pwd) calls=${3:-2000}
PATH=$(cd "$2" && pwd):$PATH
export ASSENT_CONFIG=$work/cluster/client.toml
started=()
trap 'kill "${started[@]}" 2>/dev/null || true; assent-fleet-demo down --dir "$work/cluster" > "$work/down.log"' EXIT

assent-fleet-demo up --fleet "$here/../../examples/fleet" --dir "$work/cluster" > "$work/up.log"
assent tenant create load
assent principal register agent-1 --tenant load
assent credential issue --tenant load --name agents --role agent --out "$work/agents.token"
assent policy activate "$here/policy.yaml" --tenant load --environment prod
cp "$here/gateway.toml" "$work"
node "$here/tool.mjs" &
started+=($!)
assent-gateway run --config "$work/gateway.toml" 2> "$work/gateway.log" &
started+=($!)
sleep 2
for lanes in 1 8 64; do
    for _ in 1 2 3; do
        node "$here/drive.mjs" directly "$calls" "$lanes"
        node "$here/drive.mjs" gateway "$((calls / 4))" "$lanes"
    done
done
