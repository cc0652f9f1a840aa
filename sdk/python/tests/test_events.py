"""Application events."""

import asyncio
import json
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import pytest

from assent_ledger import Undecided


@pytest.fixture
def recorder(node, tmp_path, run_name):
    node.issue("desk", run_name, "recorder", run_name, tmp_path / "token")
    return node.assent(token_file=tmp_path / "token")


def leaf(recorded):
    return json.loads(json.loads(recorded.receipt)["leaf"])


def test_an_event_is_recorded_once(recorder):
    time = datetime(2026, 1, 2, 4, tzinfo=timezone(timedelta(hours=1)))
    fields = {"actor": "Zoë", "outcome": "success", "id": "d-1", "time": time, "end_user": 7}
    first = recorder.record("deploy.finished", data={"cost": Decimal("1.5")}, **fields)
    again = asyncio.run(recorder.record_async("deploy.finished", data={"cost": Decimal("1.5")}, **fields))
    assert (first.replayed, again.replayed, again.seq) == (False, True, first.seq)
    body = {"actor": "Zoë", "id": "d-1", "outcome": "success", "time": "2026-01-02T03:00:00.000000Z"}
    assert leaf(first)["body"] == {**body, "type": "deploy.finished"}
    assert [payload["role"] for payload in leaf(first)["payloads"]] == ["data", "end_user"]
    with pytest.raises(Undecided, match="other content"):
        recorder.record("deploy.finished", data={"cost": Decimal("2.5")}, **fields)


def test_a_list_keeps_its_order_and_takes_cloud_events(node, recorder, run_name):
    cloud = {"specversion": "1.0", "type": "b", "source": "/s", "id": "1", "subject": "x"}
    with node.assent().run(run_name, user="ada"):
        first, second = recorder.record_all(iter([{"type": "a"}, cloud]))
    assert [leaf(each)["payloads"][0]["role"] for each in (first, second)] == ["end_user"] * 2
    assert first.seq < second.seq and leaf(second)["body"]["target"] == "x"
    assert recorder.record_all([]) == []


def test_wrong_use_records_nothing(node, recorder):
    with pytest.raises(TypeError, match="put it in data"):
        recorder.record("a", version=3)
    with pytest.raises(Undecided, match="event 2"):
        recorder.record_all([{"type": "never"}, {"type": "assent.tenant.created"}])
    with pytest.raises(Undecided, match="may not record-event"):
        node.assent().record("never")
    assert "never" not in json.dumps(node.run("entries", "--tenant", "desk", "--type", "assent.application.event"))
