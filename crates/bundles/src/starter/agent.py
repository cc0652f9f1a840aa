"""An agent with two guarded tools. Its calls are decided by the policy that is active on the local node."""

from uuid import uuid4

from assent_ledger import Assent, Denied, WaitsForApproval

assent = Assent.local(strict=True)


@assent.tool(only_reads=True)
def read_invoice(invoice_id: str) -> str:
    return f"invoice {invoice_id} is open"


@assent.tool
def pay_invoice(invoice_id: str, amount: int) -> str:
    return f"paid {amount} for {invoice_id}"


def pay(invoice_id: str, amount: int) -> str:
    """The result, or the text that a model would get instead."""
    try:
        return pay_invoice(invoice_id, amount)
    except Denied as denied:
        return denied.for_model()
    except WaitsForApproval as waiting:
        print(waiting.for_model(), flush=True)
        status = waiting.wait()
        return pay(invoice_id, amount) if status == "approved" else f"not paid: the approval is {status}"


with assent.run(f"invoices-{uuid4()}"):
    print(read_invoice("I-1"))
    print(pay("I-1", 20000))
    print(pay("I-1", 700))
