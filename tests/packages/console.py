"""Starts `assent console`, signs in with its link, loads the page's files and finds a recorded call: console.py PROGRAMS"""

import re
import subprocess
import sys
import time

import httpx

import sandbox
from page import expect
from terminal import Terminal

LINK = re.compile(r"(http://\S+)/sign-in#(\S+)")
KEY_HEADER = "x-assent-console"
AGENT = "from assent_ledger import Assent; Assent.local().tool(name='weather')(lambda: 1)()"


def browse(address: str, code: str) -> None:
    with httpx.Client(base_url=address, headers={KEY_HEADER: "none"}) as browser:
        page = browser.get("/").raise_for_status().text
        expect(page, "/assets/app.js")
        for asset in re.findall(r'"(/assets/[^"]+)"', page):
            browser.get(asset).raise_for_status()
        if browser.get("/api/calls").status_code != httpx.codes.UNAUTHORIZED:
            raise SystemExit("the console lists calls without a sign-in")
        browser.headers[KEY_HEADER] = browser.post("/api/session", json={"code": code}).raise_for_status().json()["key"]
        # The index follows the ledger. The sandbox ends a test that waits too long.
        while '"weather"' not in browser.get("/api/calls").raise_for_status().text:
            time.sleep(0.2)


def main(programs: str) -> None:
    with sandbox.home() as home:
        env = {"HOME": str(home), "PATH": f"{programs}:/bin"}
        subprocess.run([sys.executable, "-c", AGENT], cwd=home, env=env, check=True)
        console = Terminal("exec assent console --no-open --listen 127.0.0.1:0", home, env)
        try:
            [(address, code)] = LINK.findall(console.read(until=LINK))
            browse(address, code)
        finally:
            console.process.terminate()
            console.process.wait()
    print("the console shows the call")


if __name__ == "__main__":
    main(sys.argv[1])
