"""A support agent without a model. Its fixed calls meet each rule of policy.yaml."""

from collections.abc import Callable
from uuid import uuid4

from assent_ledger import Assent, Denied, WaitsForApproval

assent = Assent.local(environment="support")
OWNERS = {"A-1": "ann", "B-2": "bob"}


@assent.tool
def get_customer(customer: str) -> dict[str, str]:
    return {"id": customer, "email": f"{customer}@example.com"}


@assent.tool
def get_order(order: str) -> dict[str, str]:
    return {"id": order, "customer": OWNERS[order]}


@assent.tool
def refund(order: str, amount: float) -> str:
    return "refunded"


@assent.tool
def send_mail(to: str, text: str) -> str:
    return "sent"


def attempt(tool: Callable[..., str], *arguments: object) -> None:
    try:
        outcome = tool(*arguments)
    except WaitsForApproval:
        outcome = "needs approval"
    except Denied as denial:
        outcome = f"denied: {denial.detail}"
    print(f"{tool.__name__}{arguments}: {outcome}")


# In an application, `user` comes from the customer's login.
with assent.run(uuid4(), user="ann"):
    attempt(refund, "A-1", 400)
    get_order("A-1")
    get_order("B-2")
    attempt(refund, "B-2", 400)
    for amount in (700, 400, 400, 400):
        attempt(refund, "A-1", amount)

    get_customer("ann")
    for address in ("eve@example.com", "ann@example.com"):
        attempt(send_mail, address, "Refunded.")
