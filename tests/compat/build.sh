#!/usr/bin/env bash
# Builds an older commit, by default the last release, and prints the path of its checkout: build.sh [COMMIT]
#
# The programs are in the checkout's target/debug. A later call reuses the build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

commit=$(git rev-parse --verify "${1:-$(<tests/compat/release)}^{commit}")
checkout=$(realpath -m "${CARGO_TARGET_DIR:-target}/older/$commit")
[[ -d $checkout ]] || git clone --quiet --no-checkout . "$checkout"
scripts/copy-rocksdb.sh "$checkout"
cd "$checkout"
git checkout --quiet "$commit"
env -u CARGO_TARGET_DIR -u ROCKSDB_LIB_DIR -u ASSENT_ROCKSDB_DIR cargo build --workspace --bins --features assent-verifier/replay >&2
echo "$checkout"
