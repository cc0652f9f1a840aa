name: files
version: "1"
tools:
  - {name: by.rule, class: rule, action: read, schema: {type: object}}
  - {name: by.contract, class: contract, action: read, schema: {type: object}}
  - {name: by.capability, class: capability, action: read, schema: {type: object}}
  - {name: by.lease, class: lease, action: read, schema: {type: object}}
  - name: by.resource
    class: resource
    action: read
    category: read
    schema: {type: object}
    resources: [{argument: path, within: /srv/notes/private, sensitivity: secret}]
principals:
  - subject: "agent-*"
    capabilities:
      - {class: rule, actions: [read]}
      - {class: contract, actions: [read]}
      - {class: resource, actions: [read]}
      - {class: capability, actions: [read], constraints: {paths: [/public]}}
      - {class: lease, actions: [read], lease: {required: true}}
contract:
  - {id: only-public, tools: [by.contract], require: [{argument: path, op: within, value: /srv/notes/public}]}
rules:
  - {id: drafts, match: {tool: by.rule, parameters: {path: {within: /srv/notes/public/drafts}}}, decision: deny}
  - {id: public, match: {tool: by.rule, parameters: {path: {within: /public}}}, decision: allow}
  - {id: rest, match: {toolClass: [contract, capability, lease, resource]}, decision: allow}
