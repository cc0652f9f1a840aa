form: short
limits: {strikes: 3}
tools:
  - {name: sign_in, remember: [{fact: customer, when: 'type(result) == "object"', value: result.id, keep: first}]}
  - name: get_order
    category: read
    remember: [{fact: order, key: result.id, value: {status: result.status, owner: result.owner}, max_age: 10m}]
  - {name: list_payees, category: read, remember: [{fact: payee, each: result, when: item.trusted, key: item.iban}]}
  - {name: cancel, forget: [{fact: order, key: args.id}]}
  - {name: refund, remember: [{fact: refunded, key: args.id}]}
  - pay
  - close_account
rules:
  - {id: pending, tool: cancel, condition: 'args.id in facts.order && facts.order[args.id].status == "pending"', decision: allow}
  - {id: large, tool: refund, condition: 'args.amount > 100 && facts.order[args.id].status == "delivered"', decision: escalate}
  - {id: once, tool: refund, condition: '!(args.id in facts.refunded) && args.amount <= 100', decision: allow}
  - {id: known, tool: pay, condition: 'args.to in facts.payee || said(args.to)', decision: allow}
  - {id: other, tool: pay, decision: escalate}
  - {id: own, tool: close_account, condition: 'args.id == facts.customer', decision: allow}
  - {id: look, tool: [sign_in, get_order, list_payees], decision: allow}
