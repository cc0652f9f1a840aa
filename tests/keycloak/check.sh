#!/usr/bin/env bash
# Tests signing in at a real Keycloak on 127.0.0.1: check.sh DIRECTORY PROGRAMS [TEST...]
#
# DIRECTORY is for the logs and the MCP packages. Keycloak comes from Maven and needs Java 17 or newer. Unless `java` and `mvn` are on the PATH, they come from
# conda-forge or Debian.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"
shift 2

VERSION=26.5.6
SHA256=490189d9dff05272432d51f71a069462eeca97f2920a694d539a1e6c26a5a347
keycloak=$TOOLS/keycloak-$VERSION

download() {
    mvn --quiet --batch-mode dependency:copy "-Dartifact=org.keycloak:keycloak-quarkus-dist:$VERSION:zip" "-DoutputDirectory=$keycloak" &&
        sha256sum --check --quiet <<<"$SHA256  $keycloak/keycloak-quarkus-dist-$VERSION.zip"
}

has java mvn || conda_install openjdk=25 maven=3 || apt_install maven
cached_install "keycloak-$VERSION" download

# The MCP clients and servers are those of the mcp-servers suite. Node.js looks for packages beside the file that imports them.
pip_install "$work/venv" -r ../mcp-servers/requirements.txt
mkdir -p "$work/node"
cp mcp_client.js ../mcp-servers/package*.json "$work/node"
(cd "$work/node" && run_npm ci)

# Keycloak writes to its own directory, so each run unpacks it again.
runs=$work/runs
rm -rf "$runs"
mkdir -p "$runs/home"
python3 -m zipfile --extract "$keycloak"/*.zip "$runs"
exec env -i PATH="$PATH" HOME="$runs/home" KEYCLOAK_HOME="$runs/keycloak-$VERSION" ASSENT_PROGRAMS="$programs" ASSENT_RUNS="$runs" \
    PYTHONPATH=.. PYTHONDONTWRITEBYTECODE=1 python3 -m unittest --verbose "$@"
