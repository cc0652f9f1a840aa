#!/usr/bin/env bash
# Makes the archive, wheels, npm package, image, chart and verifier page, with their checksums, and tries the SDKs' packages:
#
#   packages.sh FOLDER PROGRAMS          makes them in FOLDER; PROGRAMS has the programs, built with `make dist` or `make release`
#   packages.sh FOLDER PROGRAMS --try    also installs each in an empty folder, from its file and from this repository by its git URL, and has
#                                        a ledger of its own decide a call; says what each weighs and how long that takes
set -euo pipefail
[[ $# -ge 2 ]] || { sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2; }
mkdir -p "$1"
folder=$(cd "$1" && pwd)
programs=$(cd "$2" && pwd)
export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

version=$(scripts/version.py)
name=assent-$version-$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)
archive() { tar --create --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$(git log -1 --format=%ct)" "${@:2}" | gzip -n >"$folder/$1"; }

rm -f "$folder"/{assent{-[0-9],-chart-,[-_]ledger}*,assent-verify.html,SHA256SUMS}
export ASSENT_PROGRAMS=$work/$name
mkdir "$ASSENT_PROGRAMS"
cp "$programs"/assent{,d,-verify,-gateway,-console} "$ASSENT_PROGRAMS"
scripts/materials.py "$ASSENT_PROGRAMS"
cp "$ASSENT_PROGRAMS/sbom.cdx.json" "$folder/$name.cdx.json"
cp "$ASSENT_PROGRAMS/THIRD-PARTY-LICENSES.txt" "$folder/$name.licenses.txt"
archive "$name.tar.gz" --directory "$work" "$name"
archive "assent-chart-$version.tgz" --directory deploy/helm assent
[[ $name != *-linux-* ]] || scripts/image.py "$folder/$name.oci.tar" "$programs"
for package in python programs; do
    "${PYTHON:-python3}" -m pip wheel --quiet --no-deps --wheel-dir "$folder" "./sdk/$package"
done
# In a copy: npm installs and compiles beside the sources.
git ls-files -z sdk/typescript | tar --null --files-from=- -c | tar -C "$work" -x
(cd "$work/sdk/typescript" && npm ci --no-audit --no-fund --loglevel=error && npm pack --silent --pack-destination "$folder")
# Status 77: this machine lacks the toolchain, and the script has printed how to install it.
verifier/browser/build.sh "$folder" || { [[ $? -eq 77 ]] || exit 1; echo "warning: assent-verify.html was not built" >&2; }
(cd "$folder" && sha256sum assent* >SHA256SUMS && du -h --apparent-size assent*)
[[ ${3:-} == --try ]] || exit 0

# --- As a user does: an empty folder, a home of its own, nothing of this checkout -----------------------------------------------------

export XDG_DATA_HOME=$work/data
unset ASSENT_PROGRAMS
stop() { # The node ends when it was idle; this one is not needed for as long.
    local pid
    pid=$(cat "$XDG_DATA_HOME/assent/node.pid")
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
    rm -r "$XDG_DATA_HOME"
}
seconds() { printf '%s: %s s from the installation to the first decision\n' "$1" "$(($(date +%s) - $2))"; }

cat >"$work/first.py" <<'PY'
from assent_ledger import Assent

assent = Assent.local()


@assent.tool
def pay_invoice(invoice_id: str, amount: float) -> str:
    return f"paid {amount} for {invoice_id}"


print(pay_invoice("I-1", 700))
PY
cat >"$work/first.mjs" <<'JS'
import { Assent } from "assent-ledger";

const assent = await Assent.local();
const payInvoice = assent.tool("pay_invoice", ({ id, amount }) => `paid ${amount} for ${id}`);
console.log(await payInvoice({ id: "I-1", amount: 700 }));
process.exit(0);
JS

for source in "$folder"/assent_ledger-*.whl "git+file://$root#subdirectory=sdk/python"; do
    start=$(date +%s)
    rm -rf "$work/python"
    mkdir "$work/python"
    cd "$work/python"
    "${PYTHON:-python3}" -m venv venv
    venv/bin/pip install --quiet "$source" "$folder"/assent_ledger_programs-*.whl
    venv/bin/python "$work/first.py"
    seconds "$source" "$start"
    stop
done

PATH=$work/python/venv/bin:$PATH
for source in "$folder"/assent-ledger-*.tgz "file://$root"; do
    start=$(date +%s)
    rm -rf "$work/node"
    mkdir "$work/node"
    cd "$work/node"
    package=$source
    if [[ $source == file://* ]]; then
        # npm takes no subfolder of a repository.
        git clone --quiet --depth 1 "$source" assent
        (cd assent/sdk/typescript && npm ci --no-audit --no-fund --loglevel=error && npm pack --silent)
        package=$(echo assent/sdk/typescript/*.tgz)
    fi
    npm install --no-audit --no-fund --loglevel=error "./$(realpath --relative-to=. "$package")"
    cp "$work/first.mjs" .
    node first.mjs
    seconds "$source" "$start"
    stop
done
