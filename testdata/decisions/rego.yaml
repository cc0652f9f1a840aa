# Rego written for OPA: a declared result, a mapped input and glob.match.
scenarios:
  - name: rego-declared-result
    bundle_text: |
      name: files
      version: "1"
      tools:
        - {name: read, class: file, action: read, category: read, inputs: {path: {type: string}}}
      principals:
        - {subject: agent-1, capabilities: [{class: file, actions: [read]}]}
      rego:
        result: {allow: data.files.allow, deny: data.files.deny, escalate: data.files.review}
        input: {request: {path: input.args.path}}
        modules:
          - file: files.rego
            source: |
              package files
              allow if glob.match("/srv/**", ["/"], input.request.path)
              deny contains {"msg": "keys are private"} if glob.match("**/*.{pem,key}", ["/"], input.request.path)
              review contains "payroll" if contains(input.request.path, "payroll")
    steps:
      - {evaluate: {tool: read, args: {path: /srv/a.txt}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: read, args: {path: /srv/payroll.key}, run: r1}, expect: {verdict: deny, codes: [REGO_DENIED]}}
      - {evaluate: {tool: read, args: {path: /etc/hosts}, run: r1}, expect: {verdict: deny, codes: [REGO_UNDEFINED]}}
      - {evaluate: {tool: read, args: {}, run: r1}, expect: {verdict: deny, codes: [REGO_UNDEFINED]}}
      - {evaluate: {tool: read, args: {path: /srv/payroll.csv}, run: r1}, expect: {verdict: escalate, codes: [APPROVAL_REQUIRED]}}
