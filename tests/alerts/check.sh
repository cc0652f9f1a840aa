#!/usr/bin/env bash
# Shows that each alert fires when what it speaks of happens, and resolves when that is mended: check.sh FOLDER PROGRAMS OLDER
#
# Starts three nodes and Prometheus on 127.0.0.1 with the rules of the Helm chart, of which only `for` is shortened, and breaks one thing after
# the other. FOLDER is for everything that is made here; PROGRAMS has `assentd` and `assent`. Takes about eight minutes.
# OLDER has the programs of an earlier release, as tests/kubernetes/first.sh builds them.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
older=$(realpath "${3:-.}")
begin_check 3 3 "$@"

has prometheus || deb_unpack prometheus
has openssl || apt_install openssl
cc -std=gnu23 -shared -fPIC -o "$work/shifted_clock.so" shifted_clock.c
# rocksdict has no build for Python 3.15, which is why .python-version names 3.14.
need_python 3.14
pip_install "$work/venv" PyYAML==6.0.5 rocksdict==0.3.29
PYTHONPATH=.. exec "$work/venv/bin/python" check.py "$work" "$programs" "$older"
