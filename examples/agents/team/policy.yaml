# A planner may pay invoices and delegate that. The executor has no capability of its own. Both share a handbook in a vector store.
name: team
version: "1"
tools:
  - name: pay_invoice
    class: money
    action: send
    category: irreversible_write
    inputs:
      invoice: {type: string, required: true}
      amount: {type: number, required: true, min: 0}
principals:
  - {subject: planner, capabilities: [{class: money, actions: [send]}]}
  - {subject: executor}
memory:
  - {namespace: handbook, readers: [planner, executor], writers: [planner], on_tainted_write: quarantine}
rules:
  - {id: pay, match: {tool: pay_invoice}, decision: allow}
