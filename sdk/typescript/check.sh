#!/usr/bin/env bash
# Checks the package in a folder of its own, as it is installed from its tarball:
#
#   check.sh FOLDER PROGRAMS [--frameworks [oldest]]
#
# FOLDER is made, or reused, and holds everything that is installed. PROGRAMS has `assentd` and `assent`. With --frameworks the agents in
# examples/agents/typescript run too, each with its framework: as its package.json has them, or with the oldest versions that it names.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"
export ASSENT_VECTORS=$root/testdata/vectors

# The same places to each other as in the repository.
copy() {
    rm -rf "${work:?}/$1"
    mkdir -p "$work/$1"
    tar -C "$root/$1" --exclude=./node_modules --exclude=./dist --exclude=./build -c . | tar -C "$work/$1" -x
}

copy sdk/typescript
copy examples/agents/team
copy examples/agents/typescript
cd "$work/sdk/typescript"
run_npm ci
npx prettier --check --config .prettierrc.json . ../../examples/agents/typescript
node scripts/wire.js --check "$root/docs/openapi.json"
npx tsc

# The tests import the package as it is installed from its tarball, and nothing of the sources.
rm -rf "$work/installed"
mkdir "$work/installed"
tarball=$(npm pack --silent --pack-destination "$work/installed")
cp -r test "$work/installed"
cd "$work/installed"
echo '{"type": "module"}' > package.json
# The model clients, ws and node-fetch are only for the tests: the package does not depend on them.
run_npm install "./$tarball" @opentelemetry/api@1.10.0 openai@7.83.0 @anthropic-ai/sdk@1.25.0 ws@8.23.4 node-fetch@3.3.2
ln -s node_modules/assent-ledger/dist dist
# Most of the time the tests wait.
timeout 300 node --test --test-concurrency=4 test/*.test.js

if [[ ${3:-} == --frameworks ]]; then
    cd "$work/examples/agents/typescript"
    run_npm ci
    if [[ ${4:-} == oldest ]]; then
        mapfile -t oldest < <(node -p 'Object.entries(require("./package.json").oldest).map(pair => pair.join("@")).join("\n")')
        run_npm install --no-save "${oldest[@]}"
    fi
    npx tsc
    timeout 600 node --test test/*.test.js
fi
