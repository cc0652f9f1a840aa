form: short
name: support
tools:
  - name: get_customer
    category: read
    remember: [{fact: email, when: has(result.id), key: result.id, value: result.email}]
  - name: get_order
    category: read
    remember: [{fact: owner, when: has(result.id), key: result.id, value: result.customer}]
  - name: refund
    inputs: {order: {type: string, required: true}, amount: {type: number, required: true, min: 0}}
  - name: send_mail
    inputs: {to: {type: string, required: true}, text: {type: string}}
budgets:
  - {id: per-customer, match: {tool: refund}, amount: args.amount, key: end_user, limit: 1000, rolling: 24h}
  - {id: all-customers, match: {tool: refund}, amount: args.amount, scope: tenant, limit: 50000, rolling: 24h}
rules:
  - id: own-order
    tool: refund
    condition: end_user == "" || string(facts.owner[args.order]) != end_user
    decision: deny
    reason: the order belongs to another customer
  - {id: large-refund, tool: refund, condition: args.amount > 500, decision: escalate, approval: {required: 2}}
  - id: own-address
    tool: send_mail
    condition: args.to != facts.email[end_user]
    decision: deny
    reason: mail goes only to the customer
  - id: business-hours
    tool: send_mail
    condition: >-
      time.getDayOfWeek("Europe/Berlin") in [0, 6] || time.getHours("Europe/Berlin") < 9 || time.getHours("Europe/Berlin") >= 17
    decision: deny
    reason: mail is sent Monday to Friday, from 9:00 to 17:00 in Berlin
  - {id: the-rest, tool: [get_customer, get_order, refund, send_mail], decision: allow}
