#!/usr/bin/env bash
# Compares the kernel's command line parser with tree-sitter-bash, and measures the coding-agent preset. No line is executed.
#
#   check.sh DIRECTORY COMMAND...
#
# DIRECTORY is for what is installed. COMMAND runs the kernel's test `coding_agent::report`.
# ASSENT_SHELL_CORPUS may name a file of JSON lines, each with a `command` and its `cwd`.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
(($# >= 2)) || usage
corpus=${ASSENT_SHELL_CORPUS:+$(realpath "$ASSENT_SHELL_CORPUS")}
begin_check 1 1 "$1"

pip_install "$work/venv" tree-sitter==0.27.0 tree-sitter-bash==0.25.1
cd "$root"
ASSENT_SHELL_CORPUS=$corpus exec "$work/venv/bin/python" tests/shell-parser/check.py "$work" "${@:2}"
