#!/bin/sh
# Lets a new node catch up over a slow link that breaks off again and again, while three nodes go on deciding and making snapshots; prints
# what was seen. More decisions than in CI's run of the same test: 20000, or the first argument.
set -eu
cd "$(dirname "$0")/.."
ASSENT_SLOW_NODE_DECISIONS="${1:-20000}" \
    cargo test -p assent-chaos-tests --test it slow_node_catches_up -- --nocapture
