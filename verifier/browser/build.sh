#!/usr/bin/env bash
# Builds assent-verify.html, the verifier for a browser:
#
#   build.sh DIRECTORY           writes the file to DIRECTORY
#   build.sh DIRECTORY --lint    first runs clippy on the code that only WebAssembly compiles
#
# It needs `rustup target add wasm32-unknown-unknown`, or micromamba to install Rust with that target from conda-forge.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
target=$(realpath -m "${CARGO_TARGET_DIR:-$(dirname "$0")/../../target}")/browser
[[ $# -eq 1 || ($# -eq 2 && $2 == --lint) ]] || usage
begin_check 1 1 "$1"

readonly WASM=wasm32-unknown-unknown RUST=1.96.0
[[ -d $(rustc --print target-libdir --target "$WASM") ]] || conda_install "rust=$RUST" "rust-std-$WASM=$RUST" ||
    skip "needs Rust for WebAssembly: run \`rustup target add $WASM\`, or install micromamba"

# The stack is as large as the command line's. The file must not contain the builder's paths.
flags=(-Clink-arg=-zstack-size=8388608 "--remap-path-prefix=${CARGO_HOME:-$HOME/.cargo}=cargo")
CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${flags[*]}")
export CARGO_ENCODED_RUSTFLAGS
# In a separate directory, because the compiler may differ from that of the other builds.
# The newest Rust for WebAssembly in conda-forge is older than `rust-version`.
options=(--locked --ignore-rust-version --package assent-verifier-browser --target "$WASM" --profile browser --target-dir "$target")
[[ ${2:-} != --lint ]] || CLIPPY_CONF_DIR=$PWD cargo clippy "${options[@]}" -- -D warnings
cargo build "${options[@]}"
version=$(cargo pkgid)
"${PYTHON:-python3}" assemble.py "$target/$WASM/browser/assent_verifier_browser.wasm" "${version##*[#@]}" >"$work/assent-verify.html"
