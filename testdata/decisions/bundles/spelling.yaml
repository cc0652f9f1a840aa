name: spelling
version: "1"
tools:
  - {name: by.rule, class: open, action: do, schema: {type: object}}
  - {name: by.contract, class: open, action: do, schema: {type: object}}
  - {name: by.condition, class: open, action: do, schema: {type: object}}
  - {name: by.compute, class: open, action: do, schema: {type: object}}
  - {name: by.nothing, class: open, action: do, schema: {type: object}}
  - {name: by.capability, class: web, action: get, schema: {type: object}}
  - {name: by.lease, class: leased, action: do, schema: {type: object}}
  - {name: by.resource, class: open, action: do, schema: {type: object}, resources: [{argument: file, within: /etc, sensitivity: secret}]}
  - {name: by.inputs, class: open, action: do, inputs: {body: {type: object}}}
  - {name: both, class: open, action: do, schema: {type: object, properties: {n: {type: integer}, N: {type: integer}}}}
  - name: by.schema
    class: open
    action: do
    schema:
      type: object
      properties:
        key: {type: string}
        tree: {$ref: "#/$defs/tree"}
        choice: {anyOf: [{type: "null"}, {properties: {size: {maximum: 5}}}]}
        map: {additionalProperties: {properties: {mode: {const: read}}}}
      $defs:
        tree: {properties: {id: {type: integer}, children: {type: array, items: {$ref: "#/$defs/tree"}}}}
principals:
  - subject: "agent-*"
    capabilities:
      - {class: open, actions: [do]}
      - {class: web, actions: [get], constraints: {hosts: [a.example]}}
      - {class: leased, actions: [do], lease: {required: true}}
contract:
  - {id: total, tools: [by.contract], require: [{sum: cents, per: run, op: "<=", value: 100}]}
rules:
  - {id: large, match: {tool: [by.rule, by.inputs], parameters: {/body/amount: {min: 100}}}, decision: deny}
  - {id: second, match: {tool: by.rule, parameters: {/body/amount: {min: 50}, /to/1/host: {in: [b]}}}, decision: deny}
  - {id: forced, match: {tool: by.condition}, condition: 'has(args.force) || "all" in args || args["rows"].exists(row, has(row.admin))', decision: deny}
  - {id: no-copies, match: {tool: by.compute}, decision: compute, compute: {remove: [bcc]}}
  - {id: small-n, match: {tool: both, parameters: {n: {min: 10}}}, decision: deny}
  - {id: tried, shadow: true, match: {tool: by.nothing, parameters: {tried: {min: 1}}}, decision: deny}
  - {id: rest, match: {toolClass: [open, web, leased]}, decision: allow}
