#!/usr/bin/env bash
# Lints Python with ruff, shell scripts with shellcheck, and dependencies with cargo-deny: lint.sh DIRECTORY
#
# ruff and mypy are installed in DIRECTORY; `scripts/setup.sh --lint` installs shellcheck.
# `lint.sh --advisories` only looks up the dependencies in the RustSec database, which it fetches from GitHub.
set -euo pipefail
[[ $# -eq 1 ]] || { echo "usage: $0 DIRECTORY | --advisories" >&2; exit 2; }
tools=$(realpath -m -- "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/tools.sh

readonly RUFF=0.17.8 MYPY=2.5.0 CARGO_DENY=0.19.0
# These files are older than the checks.
readonly EXEMPT='^(scripts/(setup|step)\.sh|examples/fleet/(check|claims|claims_stories|draw|evaluator|generate|pools|test_fleet|yaml_subset|scenarios/(__init__|kit|(acme|borealis|cumulus)_[a-z]+))\.py)$'

files() { git ls-files --cached --others --exclude-standard "$@" | grep -Ev "$EXEMPT"; }

conda_install "cargo-deny=$CARGO_DENY" || cargo_install cargo-deny "$CARGO_DENY"
[[ $1 != --advisories ]] || exec cargo-deny --locked check advisories

mkdir -p "$tools"
pip_install "$tools/venv" "ruff==$RUFF" "mypy==$MYPY"
files '*.py' | xargs "$tools/venv/bin/ruff" format --no-cache --check
files '*.py' | xargs "$tools/venv/bin/ruff" check --no-cache
"$tools/venv/bin/mypy" --config-file= --strict --cache-dir "$tools/mypy" scripts/*.py scripts/site/*.py

scripts/version.py >/dev/null

files '*.sh' .ci/run | xargs shellcheck --external-sources --source-path=SCRIPTDIR

cargo-deny --locked check licenses bans sources
