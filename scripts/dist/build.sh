#!/usr/bin/env bash
# Builds the programs as they are shipped, with fat LTO and profile-guided optimization, and tests the determinism of that build:
#
#   build.sh DIRECTORY            builds in DIRECTORY, and leaves the programs and assent-load in DIRECTORY/bin
#   build.sh DIRECTORY --train    stops when the profile exists
#
# An interrupted build resumes. The profile is reused until the compiler or Cargo.lock changes, so that a source change recompiles only
# the workspace. To train again, delete DIRECTORY/*.profdata. Without llvm-profdata it warns, and builds with no profile.
set -euo pipefail
source "$(dirname "$0")/../tools.sh"
[[ $# -eq 1 || ($# -eq 2 && $2 == --train) ]] || usage
begin_check 1 1 "$1"
cd "$root"

readonly GLIBC=2.28 GCC=16 MACOS=13.0
readonly SHIPPED=(assentd assent assent-verify assent-gateway assent-console)
# The same in both stages, because features are a part of the symbol names.
readonly PACKAGES=(--package=assent-{node,client,verifier,gateway,console,benches,kernel} --features assent-verifier/replay)
host=$(rustc --print host-tuple)
llvm=$(rustc -vV | sed -n 's/^LLVM version: //p')
rust_tools=$(dirname "$(rustc --print target-libdir)")/bin
built=$work/$host/dist
# The symbol names in a profile depend on all three.
profile=$work/$({ rustc -vV && pwd && cat Cargo.lock; } | git hash-object --stdin | cut -c1-12).profdata
commit=$(git describe --always --dirty --abbrev=8 --exclude='*')

fail() { echo "dist: $*" >&2 && exit 1; }

# The programs must not contain the builder's paths.
cargo_home=${CARGO_HOME:-$HOME/.cargo}
rust_flags=("--remap-path-prefix=$cargo_home=cargo" "--remap-path-prefix=$work=target")
c_flags="-ffile-prefix-map=$cargo_home=cargo -ffile-prefix-map=$work=target"
environment=("CFLAGS=$c_flags" "CXXFLAGS=$c_flags -O2 -DNPERF_CONTEXT")

# Selects conda-forge's GCC with an old glibc, and links every other library statically.
use_old_glibc() {
    local platform=linux-64 gcc link=$work/link
    [[ $host != aarch64-* ]] || platform=linux-aarch64
    has micromamba || fail "needs micromamba, to install a compiler for glibc $GLIBC: https://mamba.readthedocs.io
\`make packages\` does not need it, and builds for this machine's glibc"
    gcc=$(conda_install "gxx_$platform=$GCC" "sysroot_$platform=$GLIBC" && echo "${PATH%%:*}/${host%%-*}-conda-linux-gnu-gcc")
    mkdir -p "$link"
    # The installed specs would add the compiler's directory to the run-time search path.
    "$gcc" -dumpspecs | sed -n '/^[*]link_command:/,/^$/p' >"$link/specs"
    # The crates name these libraries explicitly, which -static-libstdc++ and -static-libgcc do not affect.
    ln -sf "$("$gcc" -print-file-name=libstdc++.a)" "$link"
    echo 'GROUP(-lgcc_eh -lgcc)' >"$link/libgcc_s.a"
    rust_flags+=("-Clinker=$gcc" -Clink-arg={"-specs=$link/specs","-L$link","-B$rust_tools/gcc-ld",-fuse-ld=lld})
    environment+=("CC=$gcc" "CXX=${gcc%gcc}g++" "AR=${gcc%gcc}ar")
    # jemalloc fails on pages larger than those it was built for, and some arm64 systems use 64 KiB.
    [[ $host != aarch64-* ]] || environment+=(JEMALLOC_SYS_WITH_LG_PAGE=16)
}

# compile STAGE PROGRAM...
compile() {
    local stage=$1 programs=("${@:2}") rocksdb trained
    # Cargo does not know the stage. Without their libraries, it recompiles the crates.
    if [[ ! -e $built/stage || $(<"$built/stage") != "$stage $profile" ]]; then
        mkdir -p "$built"
        find "$built" \( -name '*.rlib' -o -name '*.rmeta' \) -delete
        echo "$stage $profile" >"$built/stage"
    fi
    # node/build.rs does not notice another compiler or other flags.
    rocksdb=$work/rocksdb-$(git hash-object --stdin <<<"${environment[*]}" | cut -c1-12)
    trained=$(cargo tree --locked "${PACKAGES[@]}" --edges normal --prefix none --no-dedupe |
        awk -v RS= '/^assent-(node|gateway) /' | cut -d' ' -f1 | sort -u | xargs)
    env "${environment[@]}" "ROCKSDB_LIB_DIR=$rocksdb" "ASSENT_ROCKSDB_DIR=$rocksdb" "RUSTC_WRAPPER=$root/scripts/dist/rustc.sh" \
        "ASSENT_DIST_STAGE=$stage" "ASSENT_DIST_PROFILE=$profile" "ASSENT_DIST_TRAINED=$trained" \
        "CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${rust_flags[*]}")" \
        scripts/step.sh "$stage build" \
        cargo build --locked --profile dist --target "$host" --target-dir "$work" "${PACKAGES[@]}" "${programs[@]/#/--bin=}"
}

# Prints the path of an llvm-profdata with rustc's version of LLVM. Older versions reject the counts.
find_profdata() {
    type -P "$rust_tools/llvm-profdata" || { conda_install "llvm-tools=$llvm" && type -P llvm-profdata; }
}

# train LLVM_PROFDATA
train() {
    local profdata=$1 counts=$work/counts
    compile instrumented assentd assent-gateway assent assent-verify assent-load
    rm -rf "$counts"
    # --governed requires --beside, but these subjects need no other system.
    LLVM_PROFILE_FILE=$counts/unused/%m.profraw scripts/step.sh training "$built/assent-load" --governed --beside "$built" \
        --subjects gateway,identities,lone,evaluate --preload-seconds 30 --rounds 2 --seconds 6 \
        --node-env "LLVM_PROFILE_FILE=$counts/node/%m.profraw" --gateway-env "LLVM_PROFILE_FILE=$counts/gateway/%m.profraw"
    # Fails if either program wrote no counts.
    "$profdata" merge --output "$profile.partial" "$counts"/{node,gateway}/*.profraw
    mv "$profile.partial" "$profile"
}

check_linkage() {
    local newest others
    newest=$(readelf --version-info "$1" | grep -o 'GLIBC_[0-9.]*' | sort --version-sort | tail -n 1)
    printf '%s\n' "$newest" "GLIBC_$GLIBC" | sort --version-sort --check=quiet || fail "$1 needs $newest"
    others=$(readelf --dynamic "$1" | grep -E 'NEEDED|RPATH|RUNPATH' | grep -Ev '\[(lib(c|m|dl|rt|pthread|util)\.so|ld-linux)' || true)
    [[ -z $others ]] || fail "$1 needs more than glibc: $others"
}

if [[ $host == *-linux-gnu ]]; then use_old_glibc; else environment+=("MACOSX_DEPLOYMENT_TARGET=$MACOS"); fi
if [[ ! -e $profile ]]; then
    if profdata=$(find_profdata); then
        train "$profdata"
    else
        missing="profile-guided optimization needs llvm-profdata $llvm: run \`rustup component add llvm-tools\`"
        [[ ${2:-} != --train ]] || skip "$missing"
        echo "warning: building without a profile; $missing" >&2
        profile=
    fi
fi
[[ ${2:-} != --train ]] || exit 0

ASSENT_COMMIT=$commit compile optimized "${SHIPPED[@]}" assent-load apply
for program in "${SHIPPED[@]/#/$built/}"; do
    ! grep -q LLVM_PROFILE_FILE "$program" || fail "$program is instrumented; delete $built"
    [[ $host != *-linux-gnu ]] || check_linkage "$program"
done
rm -rf "${work:?}/bin"
mkdir "$work/bin"
cp "${SHIPPED[@]/#/$built/}" "$built/assent-load" "$work/bin"

# Cargo succeeds if the name matches no test.
ASSENT_KERNEL_PROGRAM=$built/apply scripts/step.sh determinism cargo test --locked --profile plain --package assent-kernel --test it \
    determinism::builds_processes_and_snapshots_make_no_difference -- --nocapture | tee "$work/determinism.log"
grep -q '^test result: ok. 1 passed' "$work/determinism.log" || fail "the determinism test did not run"
[[ -n $profile ]] || echo "warning: built without a profile; $missing" >&2
