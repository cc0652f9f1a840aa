#!/usr/bin/env bash
# Tests wrapped keys, remote root keys and storage key rotation on 127.0.0.1: check.sh DIRECTORY PROGRAMS [--quick | TEST...]
#
# DIRECTORY is for the Python packages and the logs, and can be shared with tests/s3/check.sh. `--quick` needs only pip. The other tests
# install SoftHSM with apt-get and Vault from conda-forge, unless they are on the PATH.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"
shift 2

pip_install "$work/venv" --no-compile -r ../s3/requirements.txt
if [[ ${1:-} == --quick ]]; then
    set -- test_quick test_http
else
    has softhsm2-util pkcs11-tool || apt_install softhsm2 opensc
    has vault || has micromamba || skip "needs vault, or micromamba to install it"
    has vault || conda_install vault=2.0.1
fi

# The caller's credentials and settings reach no test, and nothing contacts a cloud's metadata service.
runs=$work/key-runs
rm -rf "$runs"
mkdir -p "$runs/home"
exec env -i PATH="$work/venv/bin:$PATH" HOME="$runs/home" AWS_EC2_METADATA_DISABLED=true ASSENT_PROGRAMS="$programs" ASSENT_RUNS="$runs" \
    PYTHONPATH=.. PYTHONPYCACHEPREFIX="$work/bytecode" python -m unittest --verbose "$@"
