"""The vendored libraries are what vendor/README.md says."""

import base64
import hashlib
import json
import re
from pathlib import Path

from visits import NODE_MODULES

VENDOR = Path(__file__).parents[1] / "web/vendor"


def test_vendored_files_match_their_packages_and_recorded_hashes() -> None:
    rows = re.findall(
        r"^\| `(\S+)` \| (\S+) (\S+) \| `(\S+)` \| \S+ \| `(\S+)` \|$", (VENDOR / "README.md").read_text(), re.M
    )
    assert {row[0] for row in rows} == {file.name for file in VENDOR.glob("*.js")}
    for name, package, version, source, digest in rows:
        assert json.loads((NODE_MODULES / package / "package.json").read_text())["version"] == version
        original = re.sub(r"//# sourceMappingURL.*\n?", "", (NODE_MODULES / package / source).read_text())
        assert (VENDOR / name).read_text() == original.replace('from"preact"', 'from"./preact.js"')
        assert base64.b64encode(hashlib.sha384((VENDOR / name).read_bytes()).digest()).decode() == digest
