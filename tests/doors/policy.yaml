name: doors
version: "1"
tools:
  - {name: http.request, class: doors, action: call, schema: {type: object}}
  - {name: mail.send, class: doors, action: call, schema: {type: object}}
principals:
  - {subject: "*", capabilities: [{class: doors, actions: [call]}]}
rules:
  - {id: read, match: {tool: http.request, parameters: {method: {in: [GET]}, path: {in: [/, /policy.yaml]}}}, decision: allow}
  - {id: ann, match: {tool: mail.send, parameters: {to: {in: [ann]}}}, decision: allow}
  - {id: bob, match: {tool: mail.send, parameters: {to: {in: [bob]}}}, decision: escalate}
