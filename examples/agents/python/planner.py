"""A planner delegates one limited payment to an executor, and sends it the task in a signed message.

Run ../team/setup.sh first, in the same directory as this program. The two agents would normally be separate processes.
"""

from __future__ import annotations

import uuid

from assent_ledger import Assent, Denied, SigningKey

planner = Assent.from_env("team", token_file="planner.token")
executor = Assent.from_env("team", token_file="executor.token")


@executor.tool
def pay_invoice(invoice: str, amount: float) -> str:
    return f"paid {amount} for {invoice}"


def plan() -> int:
    limit = {"arguments": [{"argument": "amount", "op": "<=", "value": 500}]}
    planner.leases.delegate("executor", "money", ["send"], calls=1, seconds=300, constraints=limit)
    messages = planner.messages(SigningKey.load("planner-1", "planner.key"))
    return messages.send("executor", {"invoice": "I-1", "amount": 400})


def execute(seq: int) -> list[str]:
    message = executor.messages().read(seq, sender="planner")
    results = []
    with executor.on_behalf_of(message.sender):
        # More than the delegated limit, then the task, then a repetition.
        for amount in (900, message.payload["amount"], message.payload["amount"]):
            try:
                results.append(pay_invoice(message.payload["invoice"], amount))
            except Denied:
                results.append(f"denied {amount}")
    return results


task = uuid.uuid4()
with planner.run(f"plan-{task}"):
    seq = plan()
with executor.run(f"execute-{task}"):
    results = execute(seq)
print(*results, sep="\n")

with planner.replay(f"plan-{task}"), executor.replay(f"execute-{task}"):
    with planner.run(f"plan-{task}"):
        seq = plan()
    print(f"replayed: {execute(seq) == results}")
