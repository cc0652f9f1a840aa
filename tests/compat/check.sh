#!/usr/bin/env bash
# Compares the work tree with the release named in tests/compat/release, and fails on a change that would break its users:
#
#   check.sh DIRECTORY PROGRAMS [--quick | PART...]
#
# The parts are vectors, protobuf, cli, python, typescript and rust. The default is all of them; --quick omits rust, which takes minutes.
# Each part also runs its negative controls. DIRECTORY is a cache. PROGRAMS has the work tree's binaries.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"
shift 2
cd "$root"

# TypeScript 7, which builds the SDK, has no stable compiler API.
readonly BUF=1.76.0 GRIFFE=2.5.0 TYPESCRIPT=6.0.3 SEMVER_CHECKS=0.51.0
readonly QUICK=(vectors protobuf cli python typescript)
case $* in
    '') set -- "${QUICK[@]}" rust ;;
    --quick) set -- "${QUICK[@]}" ;;
esac

release=$(<tests/compat/release)
if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
    echo "compat: this checkout lacks the last release, commit $release; in a shallow clone, run: git fetch --unshallow" >&2
    exit 2
fi
if [[ ! -d $work/$release ]]; then
    rm -rf "$work/partial" && mkdir "$work/partial"
    git archive "$release" | tar -x -C "$work/partial"
    mv "$work/partial" "$work/$release"
fi

npm_install() { # name, package
    cached_install "$1" run_npm install --global --prefix "$TOOLS/$1" "$2"
}

for part; do
    case $part in
        vectors | cli | python) ;;
        protobuf) npm_install "buf-$BUF" "@bufbuild/buf@$BUF" ;;
        typescript) npm_install "typescript-$TYPESCRIPT" "typescript@$TYPESCRIPT" ;;
        rust)
            # Its manifest optimizes all dependencies even in a debug build. Only the query engine is worth the time.
            cargo_install cargo-semver-checks "$SEMVER_CHECKS" --config='profile.dev.package."*".opt-level=0' \
                --config=profile.dev.package.{trustfall_core,async-graphql-parser,pest}.opt-level=1
            ;;
        *) echo "compat: unknown part '$part'; choose from: ${QUICK[*]} rust" >&2; exit 2 ;;
    esac
done
pip_install "$work/venv" "griffe==$GRIFFE"

export NODE_PATH=$TOOLS/typescript-$TYPESCRIPT/lib/node_modules
# The release's binaries wrote these files, but its commit does not contain them.
sha256sum --check --quiet tests/compat/frozen.sha256
echo "compat: comparing with release ${release:0:8}"
exec "$work/venv/bin/python" tests/compat/compare.py "$work/$release" "$@"
