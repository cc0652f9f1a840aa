#!/usr/bin/env bash
# Tests the output of `make dist` as a user gets it: check.sh DIRECTORY PACKAGES
#
# inside.sh runs without root and without a network, in a file system that has only glibc 2.28, Python, bash, coreutils and tar.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 2 "$@"
packages=$programs
system=$work/system
machine=$(uname -m)

compgen -G "$packages/*manylinux_2_[12][0-8]_*.whl" >/dev/null || skip "needs programs for glibc 2.28, which \`make dist\` builds"
has micromamba || skip "needs micromamba to install the root file system"
glibc=$(conda_install "sysroot_linux-${machine/x86_/}=2.28" && echo "${PATH%%/bin:*}"/*/sysroot/lib64)
python=$(conda_install python=3.15 pip bash coreutils tar gzip && echo "${PATH%%/bin:*}")
conda_install bubblewrap=0.11
bwrap --ro-bind / / --unshare-pid --unshare-net true || skip "needs mount, process and network namespaces"

conda_install kubernetes-helm=3
helm show chart "$packages"/assent-chart-*.tgz | grep -x "appVersion: $("$root/scripts/version.py")"

rm -rf "$system"
mkdir -p "$system"/{dev,proc,tmp,opt,usr,dependencies}
cp -a "$glibc" "$system/lib64"
cp -a "$python" "$system/opt/python"
rm "$system"/opt/python/bin/*-ld
ln -s lib64 "$system/lib"
ln -s /opt/python/bin "$system/bin"
ln -s /opt/python/bin "$system/usr/bin"
cp -r "$packages" "$system/packages"
"$python/bin/python" -m pip download --quiet --only-binary :all: --dest "$system/dependencies" \
    --platform={manylinux_2_28,manylinux2014}_"$machine" "$packages"/assent_ledger-*.whl
(cd "$root" && cp -r --parents docs/quick-start.md testdata/mcp/echo_server.py tests/{manual,packages} "$system")
chmod -R a+rX "$system"

as_user=()
((EUID != 0)) || as_user=(chroot --userspec=65534:65534 --groups=65534 /)
bwrap --ro-bind "$system" / --dev /dev --proc /proc --perms 1777 --tmpfs /tmp --unshare-pid --unshare-net --die-with-parent \
    --clearenv --setenv PATH /opt/python/bin --setenv HOME /tmp "${as_user[@]}" bash /tests/packages/inside.sh "$("$root/scripts/version.py")"
rm -r "$system"
