#!/usr/bin/env bash
# Checks the package: check.sh FOLDER PROGRAMS [--frameworks [oldest]]
#
# FOLDER is for everything that is made here: virtual environments, the wheel, caches. PROGRAMS has the built programs, against which
# the tests run. With --frameworks the example agents run, too, in the newest or the oldest frameworks that they are written for.
# So does the test of a spend cap on a cluster.
set -euo pipefail
source "$(dirname "$0")/../../scripts/tools.sh"
begin_check 2 any "$@"

pip_install "$work/venv" -r requirements.txt
bin=$work/venv/bin

"$bin/python" generate.py --check
"$bin/mypy" --cache-dir "$work/mypy"

# The tests run what users install: the wheel, in an empty folder with what it asks for and nothing else.
rm -rf "$work/dist" "$work/site"
"$bin/pip" wheel --quiet --no-deps --no-build-isolation --wheel-dir "$work/dist" .
"$bin/pip" install --quiet --constraint requirements.txt --target "$work/site" "$work"/dist/*.whl
ASSENT_SITE=$work/site PYTHONPATH=$work/site "$bin/python" -m pytest -p no:cacheprovider tests --ignore tests/frameworks
[ "${3:-}" = --frameworks ] || exit 0

# Each framework has an environment of its own: they ask for different versions of the same packages.
age=${4:+-$4}
export ASSENT_FRAMEWORKS=$work/frameworks$age
mkdir -p "$ASSENT_FRAMEWORKS"
examples=../../examples/agents/python
# The oldest ones meet the packages of their time, as with whoever still has them.
[ -z "$age" ] || export PIP_UPLOADED_PRIOR_TO=2026-02-01
for example in "$examples"/*_agent.py; do
    name=$(basename "$example" _agent.py)
    there=$ASSENT_FRAMEWORKS/$name
    package=$(grep --word-regexp "$name" "requirements-frameworks$age.txt")
    # CrewAI and the oldest frameworks run on the SDK's oldest Python, and the others on the newest.
    if [[ -n $age || $name == crewai ]]; then need_python 3.13; else need_python 3.15; fi
    # The pip that comes with Python 3.13 ignores PIP_UPLOADED_PRIOR_TO.
    PIP_UPLOADED_PRIOR_TO='' pip_install "$there" --upgrade pip
    pip_install "$there" "$package" "$work"/dist/*.whl
    "$there/bin/pip" install --quiet --no-deps --force-reinstall "$work"/dist/*.whl
    [ -n "$age" ] || "$bin/mypy" --config-file= --strict --python-executable "$there/bin/python" --cache-dir "$there/mypy" \
        "$examples/$name"_*.py "$examples/invoices_server.py"
done

# Frameworks call home, and some take whatever key they find: here nothing leaves the machine.
PYTHONPATH=$work/site unshare --net --map-root-user sh -c 'ip link set lo up && exec "$@"' sh \
    "$bin/python" -m pytest -p no:cacheprovider tests/frameworks
