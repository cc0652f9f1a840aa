#!/usr/bin/env bash
# Anchors and backs up real nodes to real servers on 127.0.0.1: check.sh FOLDER PROGRAMS [--quick | TEST...]
#
# FOLDER is for everything that is installed and kept here. Unless they are on the PATH, it installs MinIO from conda-forge or with Go,
# Azurite with npm, moto with pip, and Ceph with apt-get. `--quick` needs pip only: moto, OpenSSL as time authority, and our own witness.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"
shift 2
unset PYTHONDONTWRITEBYTECODE
export PYTHONPYCACHEPREFIX=$work/bytecode

# Installs the servers that the selected tests need.
servers() {
    if [[ $# = 0 || "$* " =~ OnCeph|test_buckets\  ]]; then
        has radosgw ceph-mon ceph-osd || apt_install radosgw ceph-mon ceph-osd
    fi
    if [[ $* != *InDirectory ]] && ! has minio && ! conda_install minio-server=2025.01.20.14.49.07; then
        need_go MinIO
        GOBIN=$work/bin go install github.com/minio/minio@v0.0.0-20260212201848-7aac2a2c5b7c
    fi
    if [[ $# = 0 || $* = *test_containers* ]]; then
        has azurite-blob || run_npm install --prefix "$work" azurite@3.35.0
    fi
}

export PATH=$work/venv/bin:$work/bin:$work/node_modules/.bin:$PATH
pip_install "$work/venv" --no-compile -r requirements.txt
if [ "${1:-}" = --quick ]; then set -- test_buckets.OnMoto test_outsiders test_pruning.InDirectory; else servers "$@"; fi

# No credential or setting of whoever runs this reaches a test, and nothing asks a cloud's metadata service.
unset "${!AWS_@}" "${!AZURE_@}" "${!GOOGLE_@}"
export AWS_EC2_METADATA_DISABLED=true AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null NO_PROXY=127.0.0.1 no_proxy=127.0.0.1
# The first module names the directory, so that a later suite does not delete the logs of one that failed.
selection=$(basename -- "${1:-all}")
runs=$work/runs/${selection%%.*}
rm -rf "$runs"
ASSENT_RUNS=$runs PYTHONPATH=.. exec python -m unittest --verbose "$@"
