# shellcheck shell=bash
# Functions for the scripts that run tests and linters. Source this file. Each installer reuses what it installed before, and
# concurrent calls are safe. Tools from conda-forge and crates.io go to ASSENT_TOOLS or a cache directory.

TOOLS=${ASSENT_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/assent-tools}
mkdir -p "$TOOLS"

has() { type -P "$@" >/dev/null; }

# usage: prints the comment at the top of the running script, and exits.
usage() {
    sed -n '1d; /^#/!q; s/^# \{0,1\}//p' "$0" >&2
    exit 2
}

# begin_check MIN MAX DIRECTORY [PROGRAMS [ARGUMENT...]]: begins a check.sh that takes MIN to MAX (or `any`) arguments.
# Creates DIRECTORY, sets the absolute paths $work, $programs and $root (the repository), and changes to the script's directory.
# shellcheck disable=SC2034 # The caller uses the variables.
begin_check() {
    (($# - 2 >= $1)) || usage
    [[ $2 == any ]] || (($# - 2 <= $2)) || usage
    mkdir -p "$3"
    work=$(cd "$3" && pwd)
    if (($# > 3)); then
        programs=$(cd "$4" && pwd)
        export ASSENT_PROGRAMS=$programs
    fi
    root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
    export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1
    cd "$(dirname "$0")" || exit
}

# skip REASON: exits with the status that reports a suite as skipped. Use it only for what the machine cannot provide.
skip() {
    echo "$*" >&2
    exit 77
}

# cached_install NAME COMMAND...: runs COMMAND, which installs into $TOOLS/NAME, unless it has succeeded before.
# Prepends $TOOLS/NAME/bin to the PATH.
cached_install() {
    local prefix=$TOOLS/$1
    (
        flock 9
        [[ -e $prefix/.installed ]] || { rm -rf "$prefix" && "${@:2}" >&2 && touch "$prefix/.installed"; }
    ) 9>"$prefix.lock" || return
    export PATH=$prefix/bin:$PATH
}

# conda_install PACKAGE=VERSION...: installs prebuilt packages from conda-forge. Fails without micromamba.
conda_install() {
    local name=${*//=/-}
    name=conda-${name// /+}
    has micromamba && cached_install "$name" micromamba create --quiet --yes --prefix "$TOOLS/$name" --channel conda-forge "$@"
}

# cargo_install CRATE VERSION [ARGUMENT...]: compiles a tool. This takes minutes, so try conda_install first.
cargo_install() {
    cached_install "cargo-$1-$2" env -u RUSTC_WORKSPACE_WRAPPER -u CARGO_TARGET_DIR \
        cargo install --quiet --locked --debug --root "$TOOLS/cargo-$1-$2" "$1@$2" "${@:3}"
}

root_apt() {
    local run=(env DEBIAN_FRONTEND=noninteractive)
    ((EUID == 0)) || run=(sudo --non-interactive "${run[@]}")
    "${run[@]}" apt-get "$@"
}

can_apt_install() { root_apt --version >/dev/null 2>&1; }

# apt_install PACKAGE...: installs Debian packages, or skips the suite if that is not possible. Check with `has` first.
apt_install() {
    can_apt_install || skip "needs root and apt-get to install: $*"
    (
        flock 9
        root_apt update --quiet=2 && root_apt install --quiet=2 --no-install-recommends "$@"
    ) 9>"$TOOLS/apt.lock" >&2
}

# deb_unpack PACKAGE: provides the binaries of a Debian package without installing it, which would start its service.
deb_unpack() {
    [[ -e $TOOLS/deb-$1/.installed ]] || apt_install --simulate "$1"
    cached_install "deb-$1" download_deb "$1" "$TOOLS/deb-$1"
}

download_deb() { (mkdir "$2" && cd "$2" && apt-get download --quiet=2 "$1" && dpkg --extract ./*.deb . && ln -s usr/bin bin); }

# need_go PROGRAM: provides Go to build PROGRAM, or skips the suite.
need_go() { has go || conda_install go-nocgo || skip "needs Go or micromamba to install $1"; }

# run_npm ARGUMENT...: runs an npm command that installs packages.
run_npm() {
    has npm || { echo "this needs Node.js 26 or newer with npm: https://nodejs.org" >&2; exit 2; }
    npm "$@" --prefer-offline --no-audit --no-fund --loglevel=error
}

# need_python VERSION: sets PYTHON to that version of Python, from the PATH, pyenv or conda-forge, or skips the suite.
need_python() {
    PYTHON=$(PYENV_VERSION=$1 "python$1" -c 'import sys; print(sys.executable)' 2>/dev/null) ||
        PYTHON=$(conda_install "python=$1" && type -P "python$1") || skip "needs Python $1 or micromamba"
}

# pip_install DIRECTORY ARGUMENT...: runs `pip install` in the virtual environment DIRECTORY, which it creates if it is missing or has
# another version of Python.
pip_install() {
    local python=${PYTHON:-python3}
    (
        flock 9
        [[ -x $1/bin/pip && $("$1/bin/python" -V) == "$("$python" -V)" ]] || "$python" -m venv --clear "$1" || exit
        "$1/bin/pip" install --quiet --disable-pip-version-check "${@:2}"
    ) 9>"$1.lock"
}
