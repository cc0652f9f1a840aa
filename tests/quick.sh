#!/usr/bin/env bash
# Runs one of the suites of `make test`: quick.sh NAME [ARGUMENT...]. `quick.sh --list` prints the names.
#
# Each suite installs the tools that it needs. The debug binaries must be in $CARGO_TARGET_DIR/debug. The arguments of `rust` go to
# `cargo nextest run`.
set -euo pipefail

# The lines run concurrently, and the suites of one line in order.
if [[ $* == --list ]]; then
    printf '%s\n' rust lifecycle 'compat python typescript storage keys' 'console demo second-verifier helm example'
    exit
fi

target=$(realpath -m "${CARGO_TARGET_DIR:-$(dirname "${BASH_SOURCE[0]}")/../target}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/tools.sh
export CARGO_TARGET_DIR=$target
debug=$target/debug
# The packages and features that `make test` has built.
selection=(--workspace --features assent-verifier/replay)

rust() {
    conda_install cargo-nextest=0.9.132 || cargo_install cargo-nextest 0.9.155
    export ASSENT_TEST_TIMES=$target/test-times.txt
    : >"$ASSENT_TEST_TIMES"
    cargo nextest run "${selection[@]}" --test-threads $((2 * $(nproc) + 1)) "$@"
}

case ${1:-} in
    rust) rust "${@:2}" ;;
    compat) tests/compat/check.sh "$target/compat" "$debug" --quick ;;
    python)
        sdk/python/check.sh "$target/python" "$debug"
        # The manual's commands use the wheel that was just built.
        tests/manual/check.sh "$target/python" "$debug"
        ;;
    typescript) sdk/typescript/check.sh "$target/sdk/typescript" "$debug" ;;
    console) console/browser-tests/check.sh "$target/python" "$debug" ;;
    storage) tests/s3/check.sh "$target/s3" "$debug" --quick ;;
    lifecycle) tests/s3/check.sh "$target/s3" "$debug" lifecycle.Checker lifecycle.InDirectory ;;
    keys) tests/keys/check.sh "$target/s3" "$debug" --quick ;;
    # Built alone, the demo's binaries would be compiled again with fewer features.
    demo) make demo DEMO="${selection[*]} --bins --tests --profile test" ;;
    second-verifier) nice -n 19 examples/verifier/check.sh "$target/python-tools" "$debug" ;;
    helm) nice -n 19 deploy/helm/check.sh "$target/python-tools" "$debug" ;;
    example)
        nice -n 19 python3 examples/fleet/generate.py --check
        nice -n 19 python3 examples/fleet/check.py
        nice -n 19 python3 examples/fleet/test_fleet.py
        ;;
    *) echo "usage: $0 --list | NAME" >&2 && exit 2 ;;
esac
