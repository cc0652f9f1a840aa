#!/usr/bin/env bash
# Tests wrapped keys, remote root keys and storage key rotation on 127.0.0.1: check.sh DIRECTORY PROGRAMS [--quick | TEST...]
#
# DIRECTORY is for the installed tools and the logs, and can be shared with tests/s3/check.sh. `--quick` needs only pip. The other tests
# need SoftHSM and Vault, which is installed from conda-forge unless it is on the PATH.
set -euo pipefail
[[ $# -ge 2 ]] || { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2; }
mkdir -p "$1"
work=$(cd "$1" && pwd) programs=$(cd "$2" && pwd)
shift 2
cd "$(dirname "${BASH_SOURCE[0]}")"

[[ -x $work/venv/bin/pip ]] || "${PYTHON:-python3}" -m venv "$work/venv"
export PATH=$work/venv/bin:$work/vault/bin:$PATH
pip install --quiet --disable-pip-version-check --no-compile -r ../s3/requirements.txt
if [[ ${1:-} == --quick ]]; then
    set -- test_quick
else
    type softhsm2-util pkcs11-tool >/dev/null 2>&1 || { echo "SoftHSM is missing: apt-get install softhsm2 opensc" >&2; exit 1; }
    if ! type vault >/dev/null 2>&1; then
        type micromamba >/dev/null 2>&1 || { echo "install vault, or micromamba to install it with" >&2; exit 1; }
        micromamba create --quiet --yes --prefix "$work/vault" --channel conda-forge vault=2.0.1
    fi
fi

# The caller's credentials and settings reach no test, and nothing contacts a cloud's metadata service.
runs=$work/key-runs
rm -rf "$runs"
mkdir -p "$runs/home"
exec env -i PATH="$PATH" HOME="$runs/home" AWS_EC2_METADATA_DISABLED=true ASSENT_PROGRAMS="$programs" ASSENT_RUNS="$runs" \
    PYTHONPATH=.. PYTHONPYCACHEPREFIX="$work/bytecode" python -m unittest --verbose "$@"
