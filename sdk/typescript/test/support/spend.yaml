# Each run may use 10,000 tokens and 5 cents.
name: spend
version: "1"
tools:
  - {name: call_model, class: model, action: call, category: read, schema: {type: object}}
principals:
  - {subject: agent, capabilities: [{class: model, actions: [call]}]}
budgets:
  - {id: tokens, scope: run, unit: tokens, limit: 10000}
  - {id: cost, scope: run, unit: cost_micro_usd, limit: 50000}
rules:
  - {id: smaller, match: {parameters: {model: {pattern: ^large$}}}, decision: compute, compute: {set: {model: m}}}
  - {id: the-rest, match: {}, decision: allow}
