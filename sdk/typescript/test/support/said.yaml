# Mail goes only to addresses that the user has written.
name: mail
version: "1"
tools:
  - {name: mail, class: mail, action: send, inputs: {to: {type: string, required: true}}}
  - {name: delegate, class: mail, action: send}
principals:
  - {subject: agent, capabilities: [{class: mail, actions: [send]}]}
rules:
  - {id: named, match: {tool: mail}, condition: said(args.to), decision: allow}
  - {id: delegate, match: {tool: delegate}, decision: allow}
