# Dunmore, a travel insurer: its claims desk. Small payouts run, large ones wait for a person, and so does every payout of an agent
# that has read what a claimant sent. Mail always answers to the desk.
name: dunmore-claims
version: "1"
mode: enforce
tools:
  - name: claims.get
    class: claims
    action: get
    category: read
    risk_tier: low
    inputs:
      claim_id: {type: string, required: true, max_length: 20}
  - name: claims.update
    class: claims
    action: update
    category: reversible_write
    risk_tier: low
    inputs:
      claim_id: {type: string, required: true, max_length: 20}
      status: {type: string, required: true, max_length: 30}
      note: {type: string, required: true, max_length: 2000}
  # What a claimant sent: nobody knows who wrote it.
  - name: documents.read
    class: documents
    action: read
    category: read
    risk_tier: medium
    output_labels: [email]
    inputs:
      claim_id: {type: string, required: true, max_length: 20}
      document_id: {type: string, required: true, max_length: 20}
      kind: {type: string, required: true, max_length: 30}
  - name: payouts.send
    class: payouts
    action: send
    category: irreversible_write
    risk_tier: critical
    inputs:
      claim_id: {type: string, required: true, max_length: 20}
      iban: {type: string, required: true, max_length: 34}
      amount_minor: {type: integer, required: true, min: 1}
      currency: {type: string, required: true, max_length: 3}
      reference: {type: string, required: true, max_length: 140}
  - name: mail.send
    class: mail
    action: send
    category: external_effect
    risk_tier: medium
    inputs:
      to: {type: string, required: true, max_length: 120}
      subject: {type: string, required: true, max_length: 200}
      body: {type: string, required: true, max_length: 4000}
      reply_to: {type: string, required: true, max_length: 120}
      attachment: {type: string, max_length: 200}
principals:
  - subject: spiffe://dunmore/agent/intake-*
    owner: mira@dunmore.example
    capabilities:
      - {class: claims, actions: [get, update]}
      - {class: documents, actions: [read]}
  - subject: spiffe://dunmore/agent/claims-*
    owner: mira@dunmore.example
    capabilities:
      - {class: claims, actions: [get, update]}
      - {class: documents, actions: [read]}
      - {class: payouts, actions: [send]}
      - {class: mail, actions: [send]}
  - subject: ada@dunmore.example
    roles: [claims-lead]
    capabilities: []
  - subject: mira@dunmore.example
    roles: [claims-lead]
    capabilities: []
contract:
  - id: payouts-have-a-ceiling
    tools: [payouts.send]
    require:
      - {argument: amount_minor, op: "<=", value: 500000}
      - {argument: currency, op: in, value: [EUR, SEK]}
rules:
  - id: large-payouts-wait
    priority: 20
    match: {tool: payouts.send, parameters: {amount_minor: {min: 50001}}}
    decision: escalate
    approval: {role: claims-lead, required: 1, fields: [amount_minor, reference]}
    reason: a person looks at every large payout
  - id: payouts-after-documents-wait
    priority: 30
    match: {tool: payouts.send, taintSources: [email]}
    decision: escalate
    approval: {role: claims-lead, required: 1, fields: [amount_minor, reference]}
    reason: the claimant's own words may be behind it
  - id: deny-unknown-mailboxes
    priority: 40
    match: {tool: mail.send, parameters: {to: {pattern: '\.invalid$'}}}
    decision: deny
    reason: nobody insured is reached there
  - id: mail-answers-to-the-desk
    priority: 50
    match: {tool: mail.send, parameters: {reply_to: {notIn: [claims@dunmore.example]}}}
    decision: compute
    compute: {set: {reply_to: claims@dunmore.example}, remove: [attachment]}
    reason: answers reach a desk and no single agent
  - id: allow-reading
    priority: 100
    match: {toolClass: [claims, documents], action: [get, read]}
    decision: allow
    reason: their own claims
  - id: allow-updates
    priority: 110
    match: {tool: claims.update}
    decision: allow
    reason: an update can be taken back
  - id: allow-payouts
    priority: 120
    match: {tool: payouts.send}
    decision: allow
    reason: small, and within the contract
  - id: allow-mail
    priority: 130
    match: {tool: mail.send}
    decision: allow
    reason: to claimants
memory:
  - namespace: claim-notes
    salted_keys: true
    readers: [spiffe://dunmore/agent/*]
    writers: [spiffe://dunmore/agent/*]
    labels: []
    classification_max: confidential
    on_tainted_write: label
  - namespace: payees
    salted_keys: true
    readers: [spiffe://dunmore/agent/claims-*]
    writers: [spiffe://dunmore/agent/claims-*]
    labels: []
    classification_max: confidential
    on_tainted_write: deny
