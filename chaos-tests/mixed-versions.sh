#!/bin/sh
# Runs nodes of format version 1 and of today in one cluster, before, during and after the activation of later kernel versions, and decides the
# whole record again; prints what was seen. Builds the programs of format version 1 first, which takes long, unless the first argument is
# the folder that has them. With ASSENT_STORE=FILE a ledger of that version is kept there as well, for testdata/stored/.
set -eu
cd "$(dirname "$0")/.."
if [ $# -gt 0 ]; then
    programs="$(cd "$1" && pwd)"
else
    old="${CARGO_TARGET_DIR:-target}/format-1"
    test -d "$old" || { git clone --quiet . "$old" && git -C "$old" checkout --quiet 3f6f9a46eef2f47544d40aea73cbd5d2cf2aecb4; }
    env -u ROCKSDB_LIB_DIR -u ASSENT_ROCKSDB_DIR CARGO_TARGET_DIR="$old/target" \
        cargo build --manifest-path "$old/Cargo.toml" --workspace --bins --features assent-verifier/replay
    programs="$(cd "$old/target/debug" && pwd)"
fi
ASSENT_OLD_PROGRAMS="$programs" cargo test -p assent-chaos-tests --test it -- mixed_versions sigkill_at_each_step --ignored --nocapture --test-threads 1
