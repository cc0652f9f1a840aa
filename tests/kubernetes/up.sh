#!/usr/bin/env bash
# Starts a real Kubernetes on this machine, whose hosts are network, process and mount namespaces:
#
#   up.sh FOLDER [IMAGE...]
#
# FOLDER gets all of its state, and `FOLDER/run`, which runs a command where the cluster's names and addresses hold: `FOLDER/run kubectl get
# nodes`. Its network leads nowhere else, so images come from archives such as `make image` writes; for a cluster that runs, this only loads
# them. `down.sh FOLDER` ends it all. HOSTS says how many nodes there are, 4 unless it is set. Needs root, and Go when the programs have to
# be built first. KUBE_PROGRAMS names a folder that has them already: the tools of go.mod and coredns, as conda-forge has
# them (docs/internals/testing.md).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mkdir -p "$1/volumes"
folder=$(cd "$1" && pwd)
shift
hosts=${HOSTS:-4}
programs=${KUBE_PROGRAMS:-${XDG_CACHE_HOME:-$HOME/.cache}/assent-kube}
fail() { echo "up.sh: $*" >&2; exit 1; }

build() {
    local version stamp=k8s.io/component-base/version
    version=$(sed -n 's/^\tk8s.io\/kubernetes \(\S*\).*/\1/p' "$here/go.mod")
    [[ $(cat "$programs/version" 2>/dev/null) != "$version" ]] || return 0
    command -v go >/dev/null || fail "Go is missing, which builds Kubernetes"
    echo "building Kubernetes $version, once, into $programs: half an hour on two cores"
    (cd "$here" && CGO_ENABLED=0 nice go build -trimpath -ldflags "-s -w -X $stamp.gitVersion=$version" -o "$programs/" tool ./coredns)
    echo "$version" >"$programs/version"
}

start() {
    local token
    # Whoever has the token may do everything.
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >"$folder/tokens"
    # A separate CA, as in real clusters: the nodes do not accept a CA's certificate from a server.
    openssl req -x509 -newkey rsa:2048 -nodes -days 365 -subj /CN=kubernetes-ca -keyout "$folder/ca.key" -out "$folder/ca.crt" 2>/dev/null
    openssl req -x509 -newkey rsa:2048 -nodes -days 365 -subj /CN=kubernetes -keyout "$folder/tls.key" -out "$folder/tls.crt" \
        -CA "$folder/ca.crt" -CAkey "$folder/ca.key" -addext basicConstraints=CA:FALSE \
        -addext "subjectAltName=IP:172.30.0.1,IP:10.96.0.1,DNS:kubernetes.default.svc" 2>/dev/null
    cat >"$folder/kubeconfig" <<END
apiVersion: v1
kind: Config
clusters: [{name: it, cluster: {server: "https://172.30.0.1:6443", certificate-authority-data: $(base64 -w 0 "$folder/ca.crt")}}]
users: [{name: admin, user: {token: $token}}]
contexts: [{name: it, context: {cluster: it, user: admin}}]
current-context: it
END
    "$here/busybox.py" "$folder/busybox.tar"
    setsid "$here/host.sh" control "$folder" "$programs" "$hosts" >"$folder/control.log" 2>&1 </dev/null &
    echo $! >"$folder/pid"
    printf 'nameserver 172.30.0.1\nsearch svc.cluster.local cluster.local\n' >"$folder/resolv.conf"
    cat >"$folder/run" <<END
#!/bin/sh
exec nsenter --net=/proc/$!/ns/net unshare --mount sh -c 'mount --bind "\$0" /etc/resolv.conf && exec "\$@"' "$folder/resolv.conf" \\
    env "KUBECONFIG=$folder/kubeconfig" "PATH=$programs:\$PATH" "\$@"
END
    chmod +x "$folder/run"
}

# Disks that claims bind: `disk` is for one pod at a time, `shared` for many. Any host reaches them, as in a data centre.
volumes() {
    local number class mode
    for class in disk=ReadWriteOnce shared=ReadWriteMany; do
        mode=${class#*=} class=${class%=*}
        cat <<END
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $class, annotations: {storageclass.kubernetes.io/is-default-class: "$([[ $class == disk ]] && echo true || echo false)"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
        for number in {1..24}; do
            mkdir -p "$folder/volumes/$class-$number"
            cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $class-$number}
spec:
  storageClassName: $class
  accessModes: [$mode]
  capacity: {storage: 100Gi}
  local: {path: /run/cluster/volumes/$class-$number}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}
END
        done
    done
}

[[ $(id -u) == 0 ]] || fail "only root can make namespaces and mounts"
[[ -d /sys/fs/cgroup/memory ]] || fail "this machine has no control groups of version 1"
for program in containerd runc iptables busybox openssl /usr/lib/cni/ptp; do
    command -v "$program" >/dev/null || fail "$program is missing; run this and start again:
    apt-get install containerd runc iptables busybox-static openssl containernetworking-plugins"
done
[[ -n ${KUBE_PROGRAMS:-} ]] || build
if ! [[ -e $folder/pid ]]; then
    start
    until "$folder/run" kubectl get --raw /readyz >/dev/null 2>&1; do
        [[ -e /proc/$(<"$folder/pid") ]] || fail "it ended; see $folder/control.log"
        sleep 0.5
    done
    volumes | "$folder/run" kubectl apply --filename - >/dev/null
    until (($("$folder/run" kubectl get nodes --no-headers 2>/dev/null | grep -cw Ready) == hosts)); do sleep 0.5; done
fi
for image; do
    for socket in "$folder"/node-*/containerd.sock; do
        ctr --address "$socket" --namespace k8s.io images import "$image" >/dev/null
    done
done
"$folder/run" kubectl get nodes
