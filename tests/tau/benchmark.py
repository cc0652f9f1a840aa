"""The tasks, runs and tools of the two benchmarks, read from their checkouts."""

import gc
import importlib
import json
import sys
import types
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from loguru import logger
from pydantic_core import to_jsonable_python

WRITES = ("book_", "cancel_", "exchange_", "modify_", "return_", "send_", "update_")


@dataclass
class Call:
    tool: str
    args: dict[str, Any]
    # The row of the report in which a write counts.
    kind: str = ""


@dataclass
class Conversation:
    name: str
    domain: str
    # A string is a message of the user.
    steps: list[str | Call]


class Benchmark:
    def __init__(self, directory: Path) -> None:
        self._first, self._second = directory / "tau-bench", directory / "tau2-bench"
        # The package's __init__.py imports model clients and a server, which the tools do not need.
        sys.modules["tau2"] = package = types.ModuleType("tau2")
        package.__path__ = [str(self._second / "src/tau2")]
        logger.disable("tau2")
        airline = self._first / "tau_bench/envs/airline/data"
        self._data = {
            "retail": load(self._second / "data/tau2/domains/retail/db.json"),
            "airline": {table: load(airline / f"{table}.json") for table in ("flights", "reservations", "users")},
        }
        # tau2-bench's tools need each user's id as a field.
        for user_id, user in self._data["airline"]["users"].items():
            user["user_id"] = user_id
        # Otherwise, the garbage collector scans the data whenever a database is built.
        gc.freeze()

    def tools(self, domain: str) -> Any:
        """tau2-bench's tools, with a fresh database."""
        module = importlib.import_module(f"tau2.domains.{domain}.tools")
        toolkit, database = ("RetailTools", "RetailDB") if domain == "retail" else ("AirlineTools", "FlightDB")
        return getattr(module, toolkit)(getattr(module, database).model_validate(self._data[domain]))

    def references(self, domain: str) -> Iterator[Conversation]:
        """tau2-bench's reference solutions. A write is valid if the tool accepts it without Assent."""
        for task in load(self._second / f"data/tau2/domains/{domain}/tasks.json"):
            calls = [Call(action["name"], action["arguments"]) for action in task["evaluation_criteria"]["actions"]]
            if writes := [call for call in calls if call.tool.startswith(WRITES)]:
                tools = self.tools(domain)
                for call in writes:
                    try:
                        execute(tools, call)
                        call.kind = "valid"
                    except ValueError:
                        call.kind = "rejected by the tool"
                known = task["user_scenario"]["instructions"]["known_info"]
                yield Conversation(f"{domain}-{task['id']}", domain, [known, *calls])

    def published_runs(self) -> Iterator[Conversation]:
        """GPT-4o's airline runs, without failed calls. A write is wrong if its run failed and the reference lacks it."""
        for run in load(self._first / "historical_trajectories/gpt-4o-airline.json"):
            reference = [Call(action["name"], action["kwargs"]) for action in run["info"]["task"]["actions"]]
            steps: list[str | Call] = []
            for previous, message in zip(run["traj"], run["traj"][1:], strict=False):
                if message["role"] == "user":
                    steps.append(message["content"])
                elif message["role"] == "tool" and message["name"] != "think":
                    if message["content"].startswith("Error"):
                        continue
                    call = Call(message["name"], json.loads(previous["tool_calls"][0]["function"]["arguments"]))
                    if call.tool.startswith(WRITES):
                        call.kind = "expected" if run["reward"] or call in reference else "wrong"
                    steps.append(call)
            if any(isinstance(step, Call) and step.kind for step in steps):
                yield Conversation(f"gpt-4o-{run['task_id']}-{run['trial']}", "airline", steps)


def load(path: Path) -> Any:
    return json.loads(path.read_text())


def execute(tools: Any, call: Call) -> Any:
    """The call's result as JSON. Raises ValueError if the tool rejects the call."""
    return to_jsonable_python(getattr(tools, call.tool)(**call.args))


def retail_lookups(db: Any, call: Call) -> Iterator[Call]:
    """The reads that an agent would make before the call."""
    order = db.orders.get(call.args.get("order_id"))
    if user := db.users.get(order.user_id if order else call.args.get("user_id")):
        yield Call("find_user_id_by_email", {"email": user.email})
        yield Call("get_user_details", {"user_id": user.user_id})
    if order:
        yield Call("get_order_details", {"order_id": order.order_id})
    for product in db.products.values():
        if product.variants.keys() & call.args.get("new_item_ids", []):
            yield Call("get_product_details", {"product_id": product.product_id})


def airline_lookups(db: Any, call: Call) -> Iterator[Call]:
    """The reads that an agent would make before the call."""
    booking = db.reservations.get(call.args.get("reservation_id"))
    user = db.users[booking.user_id if booking else call.args["user_id"]]
    yield Call("get_user_details", {"user_id": user.user_id})
    named = [booking.reservation_id] if booking else []
    for reservation_id in user.reservations if call.tool == "send_certificate" else named:
        yield Call("get_reservation_details", {"reservation_id": reservation_id})
        for segment in db.reservations[reservation_id].flights:
            yield Call("get_flight_status", {"flight_number": segment.flight_number, "date": segment.date})
    for segment in call.args.get("flights", []):
        flight = db.flights[segment["flight_number"]]
        route = {"origin": flight.origin, "destination": flight.destination}
        yield Call("search_direct_flight", {**route, "date": segment["date"]})


LOOKUPS = {"retail": retail_lookups, "airline": airline_lookups}
