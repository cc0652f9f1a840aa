# The claims desk of a travel insurer, with a case of everything that the console shows.
name: dunmore-claims
version: "1"
tools:
  - name: claims.get
    class: claims
    action: get
    category: read
    quarantine_safe: true
    inputs:
      claim_id: {type: string, required: true}
  - name: claims.update
    class: claims
    action: update
    category: reversible_write
    inputs:
      claim_id: {type: string, required: true}
      status: {type: string, required: true}
  - name: documents.read
    class: documents
    action: read
    category: read
    output_labels: [{source: email, origin: claimant}]
    cost: {tokens: 4200}
    inputs:
      claim_id: {type: string, required: true}
  - name: vault.read
    class: vault
    action: read
    category: read
    sensitivity: secret
    inputs:
      key: {type: string, required: true}
  - name: payouts.send
    description: Transfers money to a claimant's bank account.
    summary: Pay {amount_minor:cents} {currency} for claim {claim_id}
    class: payouts
    action: send
    category: irreversible_write
    risk_tier: critical
    inputs:
      claim_id: {type: string, required: true, max_length: 20}
      iban: {type: string, required: true, max_length: 34}
      amount_minor: {type: integer, required: true, min: 1, description: The amount in cents}
      currency: {type: string, required: true, enum: [EUR, SEK]}
      reference: {type: string, required: true, max_length: 140}
  - name: mail.send
    class: mail
    action: send
    category: external_effect
    inputs:
      to: {type: string, required: true}
      subject: {type: string, required: true}
      body: {type: string, required: true}
  - name: records.import
    class: records
    action: import
    category: irreversible_write
    schema:
      type: object
      properties:
        mode: {enum: [append, replace]}
        dry_run: {type: boolean}
  - name: cards.freeze
    class: cards
    action: freeze
    category: reversible_write
principals:
  - subject: spiffe://dunmore/agent/*
    owner: mira@dunmore.example
    capabilities:
      - {class: claims, actions: [get, update]}
      - {class: documents, actions: [read]}
      - {class: vault, actions: [read]}
      - {class: payouts, actions: [send]}
      - {class: mail, actions: [send]}
      - {class: records, actions: [import]}
      - {class: cards, actions: [freeze]}
  - {subject: ada@dunmore.example, roles: [claims-lead]}
  - {subject: ben@dunmore.example, roles: [claims-lead]}
  - {subject: mira@dunmore.example, roles: [claims-lead]}
behaviour:
  - id: secret-then-mail
    steps: [{secret_access: true}, {egress: true}]
budgets:
  - {id: tokens-per-claim, scope: run, unit: tokens, limit: 20000, match: {tool: documents.read}}
  - {id: payouts-per-day, limit: 5000, per: day, match: {tool: payouts.send}}
rules:
  - id: no-outside-mail-after-documents
    priority: 10
    match: {tool: mail.send, taintSources: [email], parameters: {to: {pattern: '\.invalid$'}}}
    decision: deny
    reason: a claimant's document may have supplied the address
  - id: very-large-payouts
    priority: 20
    match: {tool: payouts.send, parameters: {amount_minor: {min: 400000}}}
    decision: escalate
    approval: {role: claims-lead, required: 2, fields: [amount_minor, reference]}
    reason: two leads review payouts from 4,000 euros
  - id: large-payouts
    priority: 30
    match: {tool: payouts.send, parameters: {amount_minor: {min: 50001}}}
    decision: escalate
    approval: {role: claims-lead, fields: [amount_minor, reference]}
    reason: a lead reviews payouts above 500 euros
  - id: imports-wait
    priority: 40
    match: {tool: records.import}
    decision: escalate
    approval: {expires_seconds: 14400}
    reason: an import cannot be undone
  - id: freezes-wait-briefly
    priority: 50
    match: {tool: cards.freeze}
    decision: escalate
    approval: {expires_seconds: 4}
  - {id: allow-reading, priority: 100, match: {toolClass: [claims, documents, vault], action: [get, read]}, decision: allow}
  - {id: allow-updates, priority: 110, match: {tool: claims.update}, decision: allow}
  - {id: allow-small-payouts, priority: 120, match: {tool: payouts.send}, decision: allow}
  - {id: allow-mail, priority: 130, match: {tool: mail.send}, decision: allow}
