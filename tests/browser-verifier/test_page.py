"""The page as a reader uses it."""

import os
import tarfile
from pathlib import Path

import pytest
from playwright.sync_api import expect

from conftest import CHROMIUM, PAGE, Verifiers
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
    expect(page.get_by_role("status")).to_contain_text("File: --help")
    page.locator("#page-title").hover()
    frame.locator("a[href='#verify']").first.click()
    expect(frame.locator("#verify")).to_be_in_viewport()

    page.get_by_label("Root public key").fill("another key")
    expect(page.get_by_role("status")).to_be_empty()
    expect(page.locator("iframe")).to_have_count(0)


def drop(verifiers: Verifiers, selector: str, file: Path) -> None:
    """Drags a file from outside the window, so that the browser chooses the event's target."""
    page, session = verifiers.page, verifiers.page.context.new_cdp_session(verifiers.page)
    page.locator(selector).scroll_into_view_if_needed()
    page.mouse.move(0, 0)
    box, data = page.locator(selector).bounding_box(), {"items": [], "files": [str(file)], "dragOperationsMask": 1}
    point = {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}
    page.screenshot()  # Waits for a rendered frame, which the browser needs to find the target.
    for kind in ("dragEnter", "dragOver", "drop"):
        session.send("Input.dispatchDragEvent", {"type": kind, "data": data, **point})


def test_a_drop_reaches_the_right_field_and_clears_the_verdict(verifiers: Verifiers) -> None:
    page, other = verifiers.page, verifiers.save(("other.zip", b"text"))
    for target, field, value, evidence in (
        ("iframe", "#path", "C:\\fakepath\\other.zip", "other.zip"),
        ("label:has([name=receipt]) small", "[name=receipt]", "C:\\fakepath\\other.zip", "case.tar.gz"),
        ("label[for=root-key]", "#root-key", "text", "case.tar.gz"),
    ):
        assert verifiers.in_page(pack(SAMPLE.files), root_key=SAMPLE.root_key).code == 0
        drop(verifiers, target, other)
        expect(page.locator(field)).to_have_value(value)
        expect(page.get_by_role("status")).to_be_empty()
        assert page.locator("#path").input_value().endswith(evidence)


def test_more_than_1_gib_is_left_to_the_command_line(verifiers: Verifiers) -> None:
    member = tarfile.TarInfo("large")
    member.size = 1100 << 20
    result = verifiers.in_page(("large.tar", member.tobuf() + bytes(12 << 20)), root_key=SAMPLE.root_key)
    assert result.code == 2 and "unpacks to more than this page's 1 GiB; use assent-verify" in result.text
    os.truncate(verifiers.directory / "large.tar", member.size)
    verifiers.page.locator("#path").set_input_files([])
    verifiers.page.locator("#path").set_input_files(verifiers.directory / "large.tar")
    verifiers.page.get_by_role("button", name="Verify", exact=True).click()
    assert "larger than this page's 1 GiB; use assent-verify" in verifiers.result().text


def test_a_lack_of_memory_replaces_the_verdict(verifiers: Verifiers) -> None:
    launch = verifiers.page.context.browser.browser_type.launch
    # 64 MiB.
    with launch(executable_path=CHROMIUM, args=["--js-flags=--wasm-max-mem-pages=1024"]) as browser:
        small = Verifiers(browser.new_page(offline=True), verifiers.directory)
        small.page.goto(PAGE)
        for kind in ("tar", "zip"):
            assert small.in_page(pack(SAMPLE.files), root_key=SAMPLE.root_key).code == 0
            result = small.in_page(pack({"large": bytes(70 << 20)}, kind), root_key=SAMPLE.root_key)
            assert result.code == 2 and "lack of memory; use assent-verify" in result.text
            assert small.page.locator("iframe").count() == 0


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
