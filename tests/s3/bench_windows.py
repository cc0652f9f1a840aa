"""Runs `assent-windows` against MinIO: `make bench-windows`. WINDOWS="4 8000" sets the windows and their calls."""

import os
import subprocess
import unittest

from case import PROGRAMS
from servers import CREDENTIALS, RUNS, Minio


class Windows(unittest.TestCase):
    def test_measure(self):
        server = Minio()
        self.addCleanup(server.close)
        server.start()
        url = f"s3://{server.bucket()}/fleet?endpoint=http://127.0.0.1:{server.port}"
        command = [PROGRAMS / "assent-windows", RUNS / "windows", url, *os.environ.get("WINDOWS", "").split()]
        self.assertEqual(subprocess.run(command, env={**os.environ, **CREDENTIALS}).returncode, 0)
