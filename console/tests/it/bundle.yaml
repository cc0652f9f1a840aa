name: console-tests
version: "1"
tools:
  - {name: read, class: files, action: read, category: read, schema: {type: object}}
  - {name: fetch, class: web, action: get, category: read, output_labels: [web], schema: {type: object}}
  - {name: drop, class: files, action: drop, category: irreversible_write, schema: {type: object}}
  - name: pay
    description: Sends money
    class: money
    action: send
    category: irreversible_write
    inputs:
      to: {type: string, max_length: 250000}
      amount: {type: number, min: 1}
  - {name: wire, class: money, action: send, category: irreversible_write, schema: {type: object}}
principals:
  - subject: bot
    owner: olga
    capabilities: [{class: files, actions: [read, drop]}, {class: web, actions: [get]}, {class: money, actions: [send]}]
budgets:
  - {id: calls-a-run, per: run, limit: 100000}
rules:
  - {id: payments-wait, match: {tool: pay}, decision: escalate, approval: {fields: [amount]}, reason: a person checks every payment}
  - {id: wires-need-two, match: {tool: wire}, decision: escalate, approval: {required: 2}}
  - {id: never-drop, match: {tool: drop}, decision: deny, reason: nothing is dropped}
  - {id: reading, match: {tool: [read, fetch]}, decision: allow}
