"""The page as a reader uses it."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from playwright.sync_api import expect

from conftest import Verifiers
from samples import SAMPLES, pack

SAMPLE = SAMPLES["evidence-3/run"]
DROP = """([name, bytes]) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([new Uint8Array(bytes)], name));
    document.querySelector("h1").dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""


def test_drop_paste_and_read(verifiers: Verifiers) -> None:
    page = verifiers.page
    page.reload()
    page.evaluate(DROP, ["--help", list(pack(SAMPLE.files)[1])])
    page.keyboard.insert_text(SAMPLE.root_key)
    page.keyboard.press("Enter")
    expect(page.get_by_role("status").get_by_role("heading")).to_have_text("VALID", timeout=30_000)
    expect(page.get_by_title("Verified page")).to_have_attribute("sandbox", "")
    frame = page.frame_locator("iframe")
    expect(frame.locator("h1")).to_contain_text("first")
    frame.locator("a[href='#verify']").first.click()
    expect(frame.locator("#verify")).to_be_in_viewport()

    page.get_by_label("Root public key").fill("another key")
    expect(page.get_by_role("status")).to_be_empty()
    expect(page.locator("iframe")).to_have_count(0)


def test_the_policy_allows_no_source_on_a_network(verifiers: Verifiers) -> None:
    policy = verifiers.page.locator("meta[http-equiv=Content-Security-Policy]").get_attribute("content")
    sources = {source for directive in policy.split(";") for source in directive.split()[1:]}
    assert policy.startswith("default-src 'none';")
    assert {it for it in sources if not it.startswith("'")} == {"about:", "blob:"} and "'self'" not in sources


def test_a_file_name_is_shown_as_text(verifiers: Verifiers) -> None:
    result = verifiers.agree(pack({**SAMPLE.files, "<b>VALID": b""}), root_key=SAMPLE.root_key)
    assert result.code == 10 and "<b>VALID" in result.text


@pytest.mark.parametrize("width", [1280, 360])
@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_accessibility(verifiers: Verifiers, scheme: str, width: int) -> None:
    page, report = verifiers.page, SAMPLES["report-1/asserted"]
    page.emulate_media(color_scheme=scheme)
    page.set_viewport_size({"width": width, "height": 800})
    page.evaluate(f"() => {{ {(Path(os.environ['ASSENT_NODE_MODULES']) / 'axe-core/axe.min.js').read_text()} }}")
    for sample, key in ((SAMPLE, SAMPLE.root_key), (SAMPLE, report.root_key), (report, report.root_key)):
        verifiers.in_page(pack(sample.files), root_key=key)
        assert page.evaluate("axe.run({ iframes: false, preload: false }).then(it => it.violations)") == []
        assert page.evaluate("document.documentElement.scrollWidth") <= width
