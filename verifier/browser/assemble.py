#!/usr/bin/env python3
"""Prints assent-verify.html, which is web/ and the WebAssembly module in one file: assemble.py MODULE VERSION"""

import hashlib
import sys
from base64 import b64encode
from pathlib import Path
from string import Template


def source(name: str) -> str:
    return (Path(__file__).parent / "web" / name).read_text(encoding="utf-8")


module, version = sys.argv[1:]
script = source("page.js")
page = Template(source("index.html")).substitute(
    version=version,
    style=f"<style>{source('style.css')}</style>",
    script_hash=f"sha256-{b64encode(hashlib.sha256(script.encode()).digest()).decode()}",
    scripts=f'<script type="module">{script}</script>\n'
    f'<script type="text/plain" id="worker">{source("worker.js")}</script>\n'
    f'<script type="text/plain" id="module">{b64encode(Path(module).read_bytes()).decode()}</script>',
)
sys.stdout.buffer.write(page.encode())
