"""Tests how scripts/image.py reads CA certificates, and the Debian packages in the SBOM of the image extracted in ASSENT_IMAGE_ROOT."""

import json
import os
import re
import tempfile
import textwrap
import unittest
from pathlib import Path
from unittest import mock

import image
from materials import output
from version import ROOT

FIRST, SECOND = ((ROOT / "testdata/timestamps" / name).read_text() for name in ("root.pem", "unusual/root.pem"))
LINE = FIRST.splitlines(keepends=True)[1]
KEY = FIRST.replace("CERTIFICATE", "PRIVATE KEY")


class ChosenCertificates(unittest.TestCase):
    def setUp(self) -> None:
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory()), "ca.pem")
        self.enterContext(mock.patch.dict(os.environ, ASSENT_IMAGE_CA_FILE=str(self.file)))

    def test_certificates_are_reformatted(self) -> None:
        both = FIRST + SECOND
        for name, text in {
            "plain": both,
            "BOM": f"\ufeff{FIRST}\ufeff{SECOND}",
            "indentation": textwrap.indent(both, " \t"),
            "CRLF": both.replace("\n", "\r\n"),
            "comments": f"# Főtanúsítvány\n{FIRST}# Second\n{SECOND}",
        }.items():
            with self.subTest(name):
                self.file.write_bytes(text.encode())
                self.assertEqual(image.authorities().decode(), both)

    def test_other_content_is_refused(self) -> None:
        for name, text in {
            "empty": "",
            "no certificate": "text\n",
            "broken base64": SECOND + FIRST.replace(LINE, f"!{LINE[1:]}"),
            "broken DER": SECOND + FIRST.replace(LINE, ""),
            "truncated": SECOND + FIRST[:200],
            "private key": FIRST + KEY,
        }.items():
            self.file.write_bytes(text.encode())
            with self.subTest(name), self.assertRaisesRegex(SystemExit, re.escape(str(self.file))):
                image.authorities()

    def test_a_missing_file_is_refused(self) -> None:
        self.assertRaisesRegex(SystemExit, "No such file", image.authorities)

    def test_the_sbom_omits_debians_certificates(self) -> None:
        self.assertEqual([it.name for it in image.host_packages()], ["libc6"])


class Sbom(unittest.TestCase):
    def test_debian_packages_have_the_hosts_versions(self) -> None:
        bill = json.loads(Path(os.environ["ASSENT_IMAGE_ROOT"], "usr/share/doc/assent/sbom.cdx.json").read_text())
        listed = {it["name"]: it for it in bill["components"]}
        for name in ("libc6", "ca-certificates"):
            self.assertIn(f"\nVersion: {listed[name]['version']}\n", output("dpkg-query", "--status", name))
            self.assertRegex(listed[name]["purl"], rf"^pkg:deb/\w+/{name}@\d")


if __name__ == "__main__":
    unittest.main()
