#!/usr/bin/env bash
# Installs the programs from this repository's git URL, and runs the console with them: cargo-install.sh DIRECTORY
#
# It builds the last commit, without optimization, in DIRECTORY.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 1 1 "$@"
rocksdb=${ASSENT_ROCKSDB_DIR:-$root/target/rocksdb}
commit=$(git rev-parse HEAD)
# Outside the checkout, whose cargo configuration a user does not have. Only the downloaded crates are shared with the real cargo home.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
mkdir -p "$work/cargo"
ln -sf "${CARGO_HOME:-$HOME/.cargo}"/{registry,config.toml} "$work/cargo"

cargo_install_git() {
    CARGO_HOME=$work/cargo CARGO_TARGET_DIR=$work/target CARGO_PROFILE_DEV_DEBUG=false ROCKSDB_LIB_DIR=$rocksdb ASSENT_ROCKSDB_DIR=$rocksdb \
        cargo install --debug --root "$scratch" --locked --git "file://$root" "$@"
}
cargo_install_git assent-node assent-client assent-gateway assent-console
cargo_install_git assent-verifier --features replay

for program in bin/assent{,d,-verify,-gateway,-console}; do
    "$program" --version | grep -F "(${commit:0:7}"
done
pip_install "$scratch/venv" "git+file://$root#subdirectory=sdk/python"
PYTHONPATH=$root/tests/manual venv/bin/python "$root/tests/packages/console.py" "$scratch/bin"
