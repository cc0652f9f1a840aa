#!/usr/bin/env bash
# Cargo's wrapper of rustc for the workspace. The test profile optimizes the ledger, kernel and node, which every test runs. Cargo would also
# optimize their own test harnesses, which costs minutes and saves seconds.
# This needs bash: sh drops variables such as CARGO_BIN_EXE_assent-console.
case "${CARGO_PKG_NAME:-}: $* " in
    assent-kernel:*" opt-level=1 "*" --test "* | assent-node:*" opt-level=1 "*" --test "*) exec "$@" -C opt-level=0 ;;
    assent-ledger:*" opt-level=2 "*" --test "*) exec "$@" -C opt-level=1 ;;
esac
exec "$@"
