#!/usr/bin/env bash
# Gives another checkout the RocksDB library of this one, if there is one: copy-rocksdb.sh CHECKOUT
#
# The other checkout's node/build.rs compiles its own only if it needs another version or other flags.
set -euo pipefail

own=${ASSENT_ROCKSDB_DIR:-$(dirname "${BASH_SOURCE[0]}")/../target/rocksdb}
other=$1/target/rocksdb
[[ -e $own/made-of && ! -e $other/made-of ]] || exit 0
mkdir -p "$other"
cp -p "$own/librocksdb.a" "$own/made-of" "$other"
