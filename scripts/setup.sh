#!/usr/bin/env bash
# Checks what a build needs, says what is missing and why, and installs it with apt-get when it may (root, or sudo).
# Without that right it prints the exact command and ends with exit code 1. Nothing is installed that is there already.
#
#   scripts/setup.sh          what the programs and `make demo` need
#   scripts/setup.sh --test   also the database and the browser that tests need
#   scripts/setup.sh --bench  also etcd and PostgreSQL, which `make bench` compares with
#   scripts/setup.sh --lint   also clippy, rustfmt and shellcheck
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

readonly wanted=${1:-}
say() { printf 'setup: %s\n' "$*"; }
fail() { printf 'setup: %s\n' "$*" >&2; exit 1; }
has() { command -v "$1" >/dev/null 2>&1; }

# --- Rust: never installed behind the user's back, it belongs to the user's account ---------------------------------

readonly GET_RUST="get it from https://rustup.rs:
    curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh -s -- -y --profile default
then open a new shell, or run: . \"\$HOME/.cargo/env\""

# The value of `rust-version` in Cargo.toml.
wanted_rust() {
    local line
    while IFS= read -r line; do
        if [[ $line =~ ^rust-version[[:space:]]*=[[:space:]]*\"([0-9.]+)\" ]]; then
            printf '%s' "${BASH_REMATCH[1]}"
            return
        fi
    done <Cargo.toml
    fail "Cargo.toml names no rust-version"
}

check_rust() {
    local least have
    least=$(wanted_rust)
    if ! has cargo || ! has rustc; then
        fail "there is no Rust toolchain in PATH; Assent needs Rust $least or newer; $GET_RUST"
    fi
    have=$(rustc --version) || fail "rustc does not run; $GET_RUST"
    if ! [[ $have =~ ^rustc\ ([0-9]+)\.([0-9]+) ]]; then
        fail "cannot read the version in '$have'; Assent needs Rust $least or newer"
    fi
    local major=${BASH_REMATCH[1]} minor=${BASH_REMATCH[2]}
    local wanted_major=${least%%.*} wanted_minor=${least#*.}
    wanted_minor=${wanted_minor%%.*}
    if ((major < wanted_major || (major == wanted_major && minor < wanted_minor))); then
        fail "Rust $major.$minor is too old, Assent needs $least or newer; with rustup: rustup update stable; else $GET_RUST"
    fi
}

check_lint_tools() {
    if cargo clippy --version >/dev/null 2>&1 && cargo fmt --version >/dev/null 2>&1; then
        return
    fi
    if has rustup; then
        say "clippy or rustfmt is missing: adding them to the toolchain with rustup"
        rustup component add clippy rustfmt
    else
        fail "clippy or rustfmt is missing; add them the way the toolchain was installed (with rustup: rustup component add clippy rustfmt)"
    fi
}

# --- Python: not installed with apt-get, because Debian's is too old ---------------------------------------------------

check_python() {
    local least
    least=$(<.python-version)
    python3 -c "import sys; sys.exit(sys.version_info < (${least/./, }))" 2>/dev/null ||
        fail "python3 in PATH must be Python $least or newer; get it from https://www.python.org/downloads, or with one of:
    pyenv install $least
    uv python install --default $least
    micromamba create --yes --prefix ~/python$least --channel conda-forge python=$least && export PATH=~/python$least/bin:\$PATH"
}

# --- The system's packages --------------------------------------------------------------------------------------------

missing_packages=()
need() { # package, reason
    say "missing: $1 ($2)"
    missing_packages+=("$1")
}

# The compiler is there and finds the standard headers.
compiles() { # program, language, header
    # CC and CXX may name a wrapper first, as in "ccache c++".
    local words=("$1")
    has "$1" || read -ra words <<<"$1"
    "${words[@]}" -E -x "$2" - >/dev/null 2>&1 <<<"#include <$3>"
}

# A libclang that bindgen can load, with the compiler's own headers beside it.
has_libclang() {
    local file
    if [[ -n ${LIBCLANG_PATH:-} ]]; then
        compgen -G "$LIBCLANG_PATH/libclang*.so*" >/dev/null || [[ -f $LIBCLANG_PATH ]]
        return
    fi
    for file in /usr/lib/llvm-*/lib/libclang*.so* /usr/lib/*-linux-gnu*/libclang*.so* /usr/lib64/libclang*.so* \
        /usr/lib/libclang*.so* /usr/local/lib/libclang*.so*; do
        if [[ -e $file && $file != *libclang-cpp* ]]; then
            compgen -G "/usr/lib/llvm-*/lib/clang/*/include/stddef.h" >/dev/null && return
            compgen -G "/usr/lib*/clang/*/include/stddef.h" >/dev/null && return
            compgen -G "/usr/local/lib/clang/*/include/stddef.h" >/dev/null && return
        fi
    done
    return 1
}

check_packages() {
    missing_packages=()
    if ! compiles "${CC:-cc}" c stdlib.h; then
        need gcc "C compiler and linker: Rust links with it; the TLS library and the compressors are C"
        need libc6-dev "the C library's headers, which gcc only recommends"
    fi
    compiles "${CXX:-c++}" c++ string || need g++ "C++ compiler: RocksDB is C++"
    has_libclang || need libclang-dev "libclang: the bindings to RocksDB are generated from its headers"
    has make || need make "the Makefile is the front door"
    has git || need git "the style check asks git which files there are"
    if [[ $wanted == --test || $wanted == --lint ]] && ! python3 -c 'import ensurepip' 2>/dev/null; then
        need python3-venv "tests and linters install their Python tools in virtual environments"
    fi
    if [[ $wanted == --bench ]]; then
        has etcd || need etcd-server "the benchmark starts three of its own"
    fi
    if [[ $wanted == --test || $wanted == --bench ]]; then
        compgen -G "/usr/lib/postgresql/*/bin/initdb" >/dev/null ||
            need postgresql "tests and the benchmark start a server of their own"
        has openssl || need openssl "certificates and timestamps for the tests"
    fi
    if [[ $wanted == --lint ]]; then
        has shellcheck || need shellcheck "lints the shell scripts"
    fi
    if [[ $wanted == --test ]]; then
        has curl || need curl "the manual's commands, which the tests run"
        has jq || need jq "the manual's commands, which the tests run"
        has "${ASSENT_CHROMIUM:-chromium}" || need chromium "the console's browser tests"
    fi
    # The TLS library brings ready-made bindings for these two; elsewhere it is configured with cmake.
    case $(uname -m) in
        x86_64 | aarch64 | arm64) ;;
        *) has cmake || need cmake "the TLS library is configured with it on this processor" ;;
    esac
}

install_packages() {
    local install=(apt-get install -y --no-install-recommends "${missing_packages[@]}")
    has apt-get || fail "there is no apt-get here; install the equivalents of: ${missing_packages[*]}"
    local as_root=()
    if [[ $(id -u) != 0 ]]; then
        # Without a terminal sudo must not ask for a password: it would wait for ever.
        if has sudo && { sudo -n true 2>/dev/null || [[ -t 0 && -t 1 ]]; }; then
            as_root=(sudo)
        else
            fail "not root, and sudo is not available; run this and start again:
    sudo apt-get update && sudo ${install[*]}"
        fi
    fi
    say "installing with apt-get: ${missing_packages[*]}"
    "${as_root[@]}" apt-get update || fail "apt-get update failed; see above"
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive "${install[@]}" || fail "apt-get install failed; see above"
    check_packages
    if ((${#missing_packages[@]} > 0)); then
        fail "still missing after the installation: ${missing_packages[*]}"
    fi
}

check_python
check_packages
if ((${#missing_packages[@]} > 0)); then
    install_packages
fi
check_rust
if [[ $wanted == --lint ]]; then
    check_lint_tools
fi
say "everything that the build needs is here"
