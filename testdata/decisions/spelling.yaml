# Arguments whose names differ only by letter case from a name that the policy uses for the tool. They are denied in every mode.
scenarios:
  - name: case-variant-rule
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.rule, args: {body: {amount: 1}, Other: {Amount: 500}}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.rule, args: {body: {amount: 1, Amount: 500}}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.rule, args: {body: {Amount: 500}}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.rule, args: {body: {amount: 1}, BODY: {}}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.rule, args: {body: {amount: 1}, to: [{}, {Host: b}]}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-rule-below-inputs
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.inputs, args: {body: {amount: 1}}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.inputs, args: {body: {amount: 1, AMOUNT: 500}}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-contract
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.contract, args: {cents: 1}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.contract, args: {cents: 1, Cents: 500}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.contract, args: {cents: 1, "cent\u017f": 500}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-condition
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.condition, args: {rows: [{name: a}], Admin: true}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.condition, args: {rows: [], Force: true}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.condition, args: {rows: [], ALL: true}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.condition, args: {rows: [], Rows: []}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.condition, args: {rows: [{}, {Admin: true}]}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-compute
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.compute, args: {BCC: a}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-capability
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.capability, args: {url: "https://a.example/"}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.capability, args: {url: "https://a.example/", URL: "https://b.example/"}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-resource
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.resource, args: {file: /tmp/a}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.resource, args: {file: /tmp/a, "f\u0131le": /etc/a}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.resource, args: {file: /tmp/a, "F\u0130LE": /etc/a}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-schema
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.schema, args: {key: a, Id: 1, tree: {id: 1, Key: 1}, map: {Mode: {mode: read}}}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.schema, args: {"\u212aey": 1}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.schema, args: {tree: {children: [{children: [{ID: a}]}]}}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.schema, args: {choice: {Size: 9}}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.schema, args: {map: {a: {Mode: write}}}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
  - name: case-variant-two-declared-spellings
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: both, args: {n: 1, N: 50}, run: r1}, expect: {verdict: allow}}
  - name: case-variant-another-tool-or-a-shadow-rule
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.nothing, args: {Body: {Amount: 1}, Cents: 1, URL: a, Force: true, Tried: 1}, run: r1}, expect: {verdict: allow}}
  - name: case-variant-runtime-rule
    bundle: bundles/spelling.yaml
    observe: same
    steps:
      - {runtime_rules: {text: "rules: [{id: stop, match: {tool: by.nothing, parameters: {mode: {in: [all]}}}, decision: deny}]"}}
      - {evaluate: {tool: by.nothing, args: {mode: one}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.nothing, args: {mode: one, Mode: all}, run: r1}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - {evaluate: {tool: by.contract, args: {cents: 1, Mode: all}, run: r1}, expect: {verdict: allow}}
  - name: case-variant-lease
    bundle: bundles/spelling.yaml
    observe: soft
    steps:
      - {request_capability: {class: leased, actions: [do], calls: 5, seconds: 60, run: r1, constraints: '{"databases":["test"]}'}, expect: {verdict: allow}}
      - {evaluate: {tool: by.lease, args: {database: test, Other: 1}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: by.lease, args: {database: test, Database: prod}, run: r1}, expect: {verdict: deny, codes: [CAPABILITY_CONSTRAINT]}}
