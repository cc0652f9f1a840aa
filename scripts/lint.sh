#!/usr/bin/env bash
# Lints Python with ruff, shell scripts with shellcheck, and dependencies with cargo-deny: lint.sh DIRECTORY
#
# ruff and cargo-deny are installed in DIRECTORY; `scripts/setup.sh --lint` installs shellcheck.
set -euo pipefail
[[ $# -eq 1 ]] || { echo "usage: $0 DIRECTORY" >&2; exit 2; }
mkdir -p "$1"
tools=$(cd "$1" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")/.."

readonly RUFF=0.17.8 CARGO_DENY=0.19.0
# These files are older than the checks.
readonly EXEMPT='^(scripts/(setup|step)\.sh|examples/fleet/(check|claims|claims_stories|draw|evaluator|generate|pools|test_fleet|yaml_subset|scenarios/(__init__|kit|(acme|borealis|cumulus)_[a-z]+))\.py)$'

files() { git ls-files --cached --others --exclude-standard "$@" | grep -Ev "$EXEMPT"; }

[[ -x $tools/venv/bin/pip ]] || "${PYTHON:-python3}" -m venv "$tools/venv"
"$tools/venv/bin/pip" install --quiet --disable-pip-version-check "ruff==$RUFF"
files '*.py' | xargs "$tools/venv/bin/ruff" format --no-cache --check
files '*.py' | xargs "$tools/venv/bin/ruff" check --no-cache

files '*.sh' .ci/lint-and-compile | xargs shellcheck

deny=$tools/cargo-deny-$CARGO_DENY
if [[ ! -x $deny/bin/cargo-deny ]]; then
    # Compiling it takes minutes, so a prebuilt package is preferred.
    if ! { command -v micromamba >/dev/null && micromamba create --quiet --yes --prefix "$deny" --channel conda-forge "cargo-deny=$CARGO_DENY"; }; then
        env -u RUSTC_WORKSPACE_WRAPPER -u CARGO_TARGET_DIR cargo install --quiet --locked --debug --root "$deny" "cargo-deny@$CARGO_DENY"
    fi
fi
"$deny/bin/cargo-deny" --locked check licenses bans sources
