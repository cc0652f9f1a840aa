# shellcheck shell=bash
# The fixture that starts a node for shell scripts. Source this file, and call stop_node when the script exits.

# start_node DIRECTORY [PORT]: starts `assentd --dev` from the PATH, and points ASSENT_CONFIG at it. The log is DIRECTORY.log.
start_node() {
    export ASSENT_CONFIG=$1/client.toml
    : >"$1.log"
    assentd --dev --data-dir "$1" --port "${2:-0}" >>"$1.log" 2>&1 &
    node_pid=$!
    for _ in {1..600}; do
        grep -q 'Talk to it' "$1.log" && assent cluster info >/dev/null 2>&1 && return
        kill -0 "$node_pid" 2>/dev/null || break
        sleep 0.1
    done
    echo "the node did not start: $(<"$1.log")" >&2
    return 1
}

# stop_node: stops the node if it is running, and waits for it to exit.
stop_node() {
    [[ -n ${node_pid:-} ]] || return 0
    kill "$node_pid" 2>/dev/null || true
    wait "$node_pid" || true
    node_pid=
}
