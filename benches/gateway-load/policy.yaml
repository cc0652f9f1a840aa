name: load
version: "1"
tools:
  - {name: web, class: web, action: call, inputs: {n: {type: integer}}}
principals:
  - {subject: "*", capabilities: [{class: web, actions: [call]}]}
rules:
  - {id: all, match: {}, decision: allow}
