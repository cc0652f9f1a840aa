#!/usr/bin/env bash
# Runs one of the suites that CI does not run: slow.sh NAME. `slow.sh --list` prints the names, and `make test-all` runs them all.
#
# Each suite installs the tools that it needs. The debug binaries must be in $CARGO_TARGET_DIR/debug. Exit status 77 means that this
# machine cannot run the suite; the last line of output gives the reason.
#
# The image and kubernetes suites test `make release`, and packages tests `make dist`. To test other binaries, set ASSENT_RELEASE_PROGRAMS
# to their directory.
# The mixed-versions suite builds the last release, unless ASSENT_OLD_PROGRAMS names a directory with its binaries.
set -euo pipefail

# The suites of one line run in order, because some share directories. With JOBS, the lines run concurrently.
SUITES=(
    'storage lifecycle browser-verifier docs'
    'alerts mixed-versions chaos image kubernetes'
    'doors coding-agents mcp-servers mcp-conformance tracing siem tables keycloak agentdojo tau openapi full-disk compat fuzz shell-parser'
    'frameworks-typescript frameworks-typescript-oldest frameworks-python frameworks-python-oldest packages keys'
)
if [[ $* == --list ]]; then
    printf '%s\n' "${SUITES[@]}"
    exit
fi
[[ $# -eq 1 && " ${SUITES[*]} " == *" $1 "* ]] || { echo "usage: $0 --list | NAME, one of: ${SUITES[*]}" >&2; exit 2; }

target=$(realpath -m "${CARGO_TARGET_DIR:-$(dirname "${BASH_SOURCE[0]}")/../target}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/tools.sh
export CARGO_TARGET_DIR=$target
debug=$target/debug
release=${ASSENT_RELEASE_PROGRAMS:-$target/release}
first_image=$target/first-image
# With the packages and features of `make test`, cargo recompiles nothing.
cargo_test=(cargo test --workspace --features assent-verifier/replay)

# Runs a command that selects Rust tests by name. Cargo succeeds if the name matches no test, so this checks that one passed.
rust_tests() {
    "$@" | awk '{ print; fflush() } /^test result: ok\. [1-9]/ { ran = 1 } END { if (!ran) { print "no test passed"; exit 1 } }'
}

build_release() { [[ -n ${ASSENT_RELEASE_PROGRAMS:-} ]] || make --no-print-directory release; }

need_mounts() { unshare --mount true || skip "needs root to mount file systems"; }

need_user_namespaces() { unshare --net --map-root-user true || skip "needs user and network namespaces"; }

python_frameworks() {
    need_user_namespaces
    has ip || apt_install iproute2
    sdk/python/check.sh "$target/python" "$debug" --frameworks "$@"
}

# Checks that the image is reproducible, that skopeo accepts it, that it trusts only Mozilla's CAs, that its SBOM is complete, and that each binary
# starts with only its files.
image() {
    local work=$target/image bundle=$target/image/root/etc/ssl/certs/ca-certificates.crt layer program
    need_user_namespaces
    has skopeo || apt_install skopeo
    build_release
    rm -rf "$work"
    mkdir -p "$work/root"
    scripts/image.py "$work/first.tar" "$release"
    scripts/image.py "$work/second.tar" "$release"
    cmp "$work/first.tar" "$work/second.tar"
    skopeo copy "oci-archive:$work/first.tar" "dir:$work/blobs"
    layer=$(skopeo inspect --format '{{index .Layers 0}}' "dir:$work/blobs")
    tar --extract --no-same-owner --file "$work/blobs/${layer#sha256:}" --directory "$work/root"
    [[ -s $bundle && -z $(comm -13 <(sort -u /usr/share/ca-certificates/mozilla/*.crt) <(sort -u "$bundle")) ]] ||
        { echo "the image must trust Mozilla's CAs and no others" >&2 && exit 1; }
    python3 tests/packages/sbom.py "$work/root/usr/share/doc/assent/sbom.cdx.json"
    ASSENT_IMAGE_ROOT=$work/root PYTHONPATH=scripts python3 -B tests/packages/test_image.py
    for program in "$work"/root/usr/bin/*; do
        unshare --map-root-user --root "$work/root" "/usr/bin/${program##*/}" --version
    done
    rm -r "$work"
}

kubernetes() {
    local previous
    need_mounts
    [[ -d /sys/fs/cgroup/memory ]] || skip "needs cgroup v1"
    has containerd runc iptables ip busybox openssl curl /usr/lib/cni/ptp ||
        apt_install containerd runc iptables iproute2 busybox-static openssl curl containernetworking-plugins
    # Without prebuilt binaries, tests/kubernetes/up.sh compiles them. The subshell keeps their dependencies off the PATH.
    if [[ -z ${KUBE_PROGRAMS:-} ]] && has micromamba; then
        KUBE_PROGRAMS=$(conda_install kubernetes-{server,node,client}=1.34 kubernetes-helm=3 etcd coredns && echo "${PATH%%:*}")
        export KUBE_PROGRAMS
    fi
    [[ -n ${KUBE_PROGRAMS:-} || -e ${XDG_CACHE_HOME:-$HOME/.cache}/assent-kube/version ]] || need_go Kubernetes
    build_release
    scripts/image.py "$target/assent.tar" "$release"
    tests/kubernetes/identity.py "$target/kube-identity" "$release"
    tests/kubernetes/first.sh "$first_image"
    previous=$(tests/compat/build.sh)
    tests/kubernetes/older_image.py "$previous" "$previous/target/assent.tar" "$previous/target/debug" localhost/assent:previous
    tests/kubernetes/test.py "$target/kube" "$target/assent.tar" "$release" "$first_image/first.tar" "$first_image/target/debug" "$previous"
}

case $1 in
    agentdojo | browser-verifier | coding-agents | doors | keycloak | mcp-conformance) "tests/$1/check.sh" "$target/$1" "$debug" ;;
    alerts)
        tests/kubernetes/first.sh "$first_image"
        tests/alerts/check.sh "$target/alerts" "$debug" "$first_image/target/debug"
        ;;
    chaos) ASSENT_SEEDS=${ASSENT_SEEDS:-60} rust_tests "${cargo_test[@]}" --test it nemesis:: -- --nocapture ;;
    compat)
        # The flags are compared by their reference pages, so those must match the binaries.
        rust_tests "${cargo_test[@]}" --quiet --bin assent reference::
        rust_tests "${cargo_test[@]}" --quiet --test it reference::
        tests/compat/check.sh "$target/compat" "$debug"
        ;;
    docs) tests/docs/check.sh "$target/docs" ;;
    frameworks-python) python_frameworks ;;
    frameworks-python-oldest) python_frameworks oldest ;;
    frameworks-typescript) sdk/typescript/check.sh "$target/sdk/typescript" "$debug" --frameworks ;;
    frameworks-typescript-oldest) sdk/typescript/check.sh "$target/sdk/typescript" "$debug" --frameworks oldest ;;
    full-disk)
        need_mounts
        rust_tests chaos-tests/full-disk.sh
        ;;
    fuzz)
        ASSENT_FUZZ_SEEDS=$PWD/tests/fuzz/seeds rust_tests "${cargo_test[@]}" --test it fuzz_seeds::
        tests/fuzz/check.sh "$target/fuzz"
        ;;
    image | kubernetes) "$1" ;;
    keys) tests/keys/check.sh "$target/s3" "$debug" ;;
    lifecycle) tests/s3/check.sh "$target/s3" "$debug" lifecycle.OnMinio ;;
    mcp-servers)
        tests/mcp-servers/check.sh "$target/mcp-servers" "$debug"
        tests/mcp-servers/check.sh "$target/mcp-servers" "$debug" --first-minutes
        ;;
    mixed-versions)
        rust_tests chaos-tests/mixed-versions.sh "${ASSENT_OLD_PROGRAMS:-}"
        # Only a release without batches exercises the clients' fallback.
        tests/kubernetes/first.sh "$first_image"
        ASSENT_OLD_PROGRAMS=$first_image/target/debug rust_tests "${cargo_test[@]}" --test it followers_fall_back -- --ignored
        ;;
    openapi)
        [[ -n ${ASSENT_OPENAPI_DESCRIPTIONS:-} ]] || skip "needs ASSENT_OPENAPI_DESCRIPTIONS, a directory with one OpenAPI description in each subdirectory"
        tests/openapi/check.sh "$target/openapi" "$debug" "$ASSENT_OPENAPI_DESCRIPTIONS"
        ;;
    packages)
        if [[ -z ${ASSENT_RELEASE_PROGRAMS:-} ]]; then
            has micromamba || skip "needs micromamba for \`make dist\`"
            scripts/dist/build.sh "$target/dist-build"
        fi
        scripts/packages.sh "$target/dist" "${ASSENT_RELEASE_PROGRAMS:-$target/dist-build/bin}" --try
        tests/packages/check.sh "$target/packages-test" "$target/dist"
        tests/packages/cargo-install.sh "$target/cargo-install"
        ;;
    shell-parser) tests/shell-parser/check.sh "$target/$1" "${cargo_test[@]}" --quiet --test it coding_agent::report -- --ignored ;;
    siem | tables)
        ASSENT_FEED_SAMPLES=$target/feed-samples.jsonl rust_tests "${cargo_test[@]}" --lib feed::
        "tests/$1/check.sh" "$target/$1" "$debug" "$target/feed-samples.jsonl"
        ;;
    storage) tests/s3/check.sh "$target/s3" "$debug" ;;
    tau)
        [[ -n ${ASSENT_TAU_BENCHMARKS:-} ]] || skip "needs ASSENT_TAU_BENCHMARKS, a directory with the checkouts tau-bench and tau2-bench"
        tests/tau/check.sh "$target/tau" "$debug" "$ASSENT_TAU_BENCHMARKS"
        ;;
    tracing)
        # Outside of the pipeline, which would hide a skip.
        tests/tracing/collector.sh
        rust_tests tests/tracing/check.sh
        ;;
esac
