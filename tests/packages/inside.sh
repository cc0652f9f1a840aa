#!/usr/bin/env bash
# The part of check.sh that runs in the minimal file system: inside.sh VERSION
set -euxo pipefail
((EUID != 0))
[[ -z $(type -P cc gcc clang c++ ld rustc cargo) ]]
[[ $(python -c 'import os; print(os.confstr("CS_GNU_LIBC_VERSION"))') == "glibc 2.28" ]]
(cd /packages && sha256sum --check --strict SHA256SUMS)

cd "$HOME"
tar -xzf /packages/assent-"$1"-linux-*.tar.gz
archive=$(echo "$HOME"/assent-*)
python -m venv venv
venv/bin/pip install --quiet --no-index --find-links /dependencies /packages/*.whl

version=$("$archive/assentd" --version)
[[ $version == "assentd $1 ("*")" ]]
for program in {"$archive",venv/bin}/assent{,d,-verify,-gateway,-console}; do
    [[ $("$program" --version) == "${program##*/} ${version#* }" ]]
done
for document in {"$archive",venv/share/doc/assent}/{THIRD-PARTY-LICENSES.txt,sbom.cdx.json}; do
    python -c 'import sys; text = open(sys.argv[1]).read(); sys.exit(not all(name in text for name in sys.argv[2:]))' \
        "$document" tokio rocksdb jemalloc sqlite libstdcxx preact lucide-static
done
python /tests/packages/sbom.py {"$archive",venv/share/doc/assent}/sbom.cdx.json /packages/*.cdx.json

venv/bin/python /tests/manual/quick_start.py venv/bin
PYTHONPATH=/tests/manual venv/bin/python /tests/packages/console.py "$archive"
