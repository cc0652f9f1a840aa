# What the tests ask for: small invoices are paid, large ones wait for a person, and mail always has a preview first.
name: desk
version: "1"
tools:
  - name: pay_invoice
    class: money
    action: send
    category: irreversible_write
    inputs:
      invoice_id: {type: string, required: true, max_length: 20}
      amount: {type: number, required: true, min: 0}
      note: {type: string}
  - {name: send_mail, class: mail, action: send, category: external_effect, schema: {type: object}}
  - {name: draft_mail, class: mail, action: write, category: reversible_write, schema: {type: object}}
  - {name: look_up, class: data, action: read, category: read, output_labels: [web], schema: {type: object}}
  - {name: forget, class: data, action: write, category: reversible_write, schema: {type: object}}
  - {name: transfer, class: data, action: write, category: reversible_write, schema: {type: object}}
principals:
  - subject: agent-1
    owner: bob
    capabilities:
      - {class: money, actions: [send]}
      - {class: mail, actions: [send, write]}
      - {class: data, actions: ["*"]}
memory:
  - {namespace: notes, readers: agent-1, writers: agent-1, labels: []}
rules:
  - {id: too-much, match: {tool: pay_invoice, parameters: {amount: {min: 10000}}}, decision: deny, reason: nobody pays that much at once}
  - {id: large, match: {tool: pay_invoice, parameters: {amount: {min: 1000}}}, decision: escalate}
  - id: drafts-for-strangers
    match: {tool: send_mail, parameters: {to: {pattern: "@stranger[.]example$"}}}
    decision: compute
    compute: {tool: draft_mail}
  - id: no-blind-copies
    match: {tool: send_mail}
    condition: "has(args.bcc)"
    decision: compute
    compute: {remove: [bcc], set: {subject: "[desk] hello"}}
  - {id: hurry, match: {tool: pay_invoice, parameters: {invoice_id: {pattern: ^hurry$}}}, decision: escalate, approval: {expires_seconds: 1}}
  - {id: nothing-from-mail, match: {tool: forget, taintSources: [email]}, decision: deny, reason: mail may not delete anything}
  - {id: transfers, match: {tool: transfer}, decision: escalate}
  - {id: the-rest, match: {}, decision: allow}
