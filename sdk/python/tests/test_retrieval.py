"""The firewall finds a document's recorded write wherever the store keeps its id, and warns if it finds none."""

import collections
import sqlite3
import uuid
from types import SimpleNamespace

import numpy as np
import pytest

from assent_ledger import Withheld

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")
BAD, BAD_NUMBER, GOOD = "page-bad", 7001, {"id": "page-good", "text": "fine"}


@pytest.fixture(scope="module", autouse=True)
def ingested(node):
    assent = node.assent()
    for key, labels in [(BAD, ["web:example.com"]), (BAD_NUMBER, ["web:example.com"]), (GOOD["id"], [])]:
        with assent.run(f"ingest-{key}"):
            assent.memory("notes").write(key, {}, labels=labels, external=True)


def row():
    database = sqlite3.connect(":memory:")
    database.row_factory = sqlite3.Row
    return database.execute("select 1 id, ? page", [BAD]).fetchone()


@pytest.mark.parametrize(
    "document",
    [
        SimpleNamespace(id=str(uuid.UUID(int=1)), metadata={"doc_id": BAD}, page_content="evil"),
        {"id": "own", "metadata": {"id": BAD_NUMBER}},
        {"id": "own", "payload": {"source": BAD}},
        {"uuid": BAD, "content": "evil"},
        {"id": "own", "text": BAD},
        ("evil", BAD),
        ("evil", np.int64(BAD_NUMBER)),
        (float(BAD_NUMBER), "evil"),
        (0.9, {"id": BAD}),
        (SimpleNamespace(node=SimpleNamespace(id_="own", ref_doc_id=BAD)), 1),
        collections.namedtuple("Hit", "score text key")(0.9, "evil", BAD),
        row(),
    ],
)
def test_every_candidate_id_is_checked(assent, document):
    withheld = []
    search = assent.memory("notes").retriever(lambda query: [document, GOOD], on_withheld=withheld.append)
    assert search("q") == [GOOD]
    assert withheld in ([Withheld(str(key), "MEMORY_QUARANTINED")] for key in (BAD, BAD_NUMBER))


def test_a_score_and_an_explicit_id_are_not_guessed_at(assent):
    notes, found = assent.memory("notes"), [(GOOD, BAD_NUMBER)]
    assert notes.retriever(lambda query: found)("q") == found
    found = [{**GOOD, "see": BAD}]
    assert notes.retriever(lambda query: found, id=lambda each: each["id"])("q") == found


@pytest.mark.parametrize(("source", "verdict"), [(BAD, "allow"), ("elsewhere", "deny")])
def test_only_released_documents_taint_the_run(assent, source, verdict):
    found = [{"id": "own", "source": source}, GOOD]
    assent.memory("notes").retriever(lambda query: found, labels=lambda each: [] if each is GOOD else ["email:a"])("q")
    assert assent.check("forget", {})["verdict"] == verdict


def test_unrecorded_documents_are_noticed_or_withheld(node, run_name):
    assent, unknown, withheld = node.assent(), {"id": "never-written", "text": "t"}, []
    notes = assent.memory("notes")
    warning = notes.retriever(lambda query: [unknown])
    strict = notes.retriever(lambda query: [unknown, GOOD], unrecorded="withhold", on_withheld=withheld.append)
    silent = notes.retriever(lambda query: [unknown], unrecorded="release")
    recorded = notes.retriever(lambda query: [unknown, GOOD])

    def agent():
        return [search("q") for search in (warning, warning, strict, silent, recorded)]

    expected = [[unknown], [unknown], [GOOD], [unknown], [unknown, GOOD]]
    with assent.run(run_name), pytest.warns(RuntimeWarning, match="no result .* never-written") as warned:
        assert agent() == expected
    assert [each.category for each in warned].count(RuntimeWarning) == 1
    assert withheld == [Withheld("never-written", "MEMORY_UNKNOWN")]
    with assent.replay(run_name):
        assert agent() == expected
    with pytest.raises(ValueError, match="withhold"):
        notes.retriever(list, unrecorded="deny")
