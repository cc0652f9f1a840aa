#!/usr/bin/env bash
# Ends the cluster that `up.sh FOLDER` started: down.sh FOLDER. Its volumes and logs stay in FOLDER.
set -euo pipefail

folder=$1
pid=$(<"$folder/pid")
# Its end is the end of all processes, mounts and interfaces in its namespaces. Only control groups outlive their members. After a restart
# of the machine somebody else may have its number.
if grep -qs "/assent-kube-$pid" "/proc/$pid/cgroup"; then kill -KILL "$pid"; fi
while [[ $(find /sys/fs/cgroup -path "*/assent-kube-$pid/*" -name cgroup.procs -exec cat {} + 2>/dev/null) ]]; do sleep 0.1; done
find /sys/fs/cgroup -depth -type d -path "*/assent-kube-$pid*" -exec rmdir {} +
rm "$folder/pid"
