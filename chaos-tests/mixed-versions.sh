#!/bin/sh
# Usage: chaos-tests/mixed-versions.sh [DIR | COMMIT]
#
# Runs older and current nodes in one cluster: a rolling upgrade with a rollback, snapshots, and the activation of later kernel versions.
# The older programs are those in DIR, or are built from COMMIT, which is slow. The default is the previous release; 3f6f9a46 is format version 1.
# With ASSENT_STORE=FILE (an absolute path), they also record a ledger for testdata/stored/.
set -eu
directory=
if [ -d "${1:-}" ]; then directory="$(cd "$1" && pwd)"; fi
cd "$(dirname "$0")/.."
if [ -z "$directory" ]; then
    directory="$(tests/compat/build.sh "${1:-}")/target/debug"
fi
# Selecting the workspace builds the current programs too.
ASSENT_OLD_PROGRAMS="$directory" cargo test --workspace --features assent-verifier/replay --test it -- \
    mixed_versions sigkill_at_each_step --ignored --nocapture --test-threads 1
