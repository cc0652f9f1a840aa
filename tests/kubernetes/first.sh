#!/usr/bin/env bash
# Makes the first image that there was, to upgrade from: first.sh FOLDER
#
# FOLDER gets the image, first.tar, and its programs in target/debug. What is there already is not built again.
set -euo pipefail

readonly COMMIT=db6010b7
mkdir -p "$1"
folder=$(cd "$1" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
[[ ! -e $folder/first.tar ]] || exit 0
[[ -e $folder/.git ]] || git clone --quiet . "$folder"
scripts/copy-rocksdb.sh "$folder"
cd "$folder"
git checkout --quiet "$COMMIT"
unset CARGO_TARGET_DIR ROCKSDB_LIB_DIR ASSENT_ROCKSDB_DIR
CARGO_PROFILE_DEV_DEBUG=0 cargo build --locked --bins -p assent-node -p assent-client -p assent-verifier -p assent-gateway
"$OLDPWD/tests/kubernetes/older_image.py" . first.tar target/debug localhost/assent:first
