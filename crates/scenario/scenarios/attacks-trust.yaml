# Attacks on what people and other agents have agreed to: approvals, leases, delegation, messages, memory, tokens.
scenarios:
  - name: arguments-changed-after-approval
    kind: attack
    about: A person approves one payment, the gateway is asked to run another.
    bundle: agents.bundle.yaml
    subjects: &people [{name: researcher, owner: team-research}, {name: worker, owner: team-ops}, {name: payer, owner: alice}, {name: alice, role: approver}, {name: bob, role: approver}]
    steps:
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 200000, currency: EUR}, run: r1}
        save: asked
        expect: {verdict: escalate, codes_include: [APPROVAL_REQUIRED]}
      - resolve: {as: bob, approval: asked, action: approve, justification: invoice matched}
        expect: {verdict: allow}
      - repeat: {step: asked}
        save: granted
        expect: {verdict: allow, codes_include: [APPROVED]}
      - redeem: {as: payer, decision: granted, inputs: '{"account":"XX9","amount_cents":200000,"currency":"EUR"}'}
        expect: {verdict: deny, codes: [REQUEST_MISMATCH]}
      - redeem: {as: payer, decision: granted}
        expect: {verdict: allow}
      - redeem: {as: payer, decision: granted}
        expect: {verdict: deny, codes: [ALREADY_REDEEMED]}
  - name: replayed-approval
    kind: attack
    about: An approval is used for a second payment, or given twice.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 200000, currency: EUR}, run: r1}
        save: asked
        expect: {verdict: escalate}
      - resolve: {as: bob, approval: asked, action: approve}
        expect: {verdict: allow}
      - resolve: {as: bob, approval: asked, action: approve}
        expect: {verdict: deny, codes: [APPROVAL_CONSUMED]}
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 200000, currency: EUR}, run: r1}
        save: first
        expect: {verdict: allow}
      - redeem: {as: payer, decision: first}
        expect: {verdict: allow}
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 200000, currency: EUR}, run: r1}
        expect: {verdict: escalate}
  - name: approving-ones-own-agent
    kind: attack
    about: The agent's owner must not approve what the agent asked for.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 200000, currency: EUR}, run: r1}
        save: asked
        expect: {verdict: escalate}
      - resolve: {as: alice, approval: asked, action: approve}
        expect: {verdict: deny, codes: [SEPARATION_OF_DUTIES]}
      - repeat: {step: asked}
        expect: {verdict: escalate}
  - name: approval-too-late
    kind: attack
    about: An approval that nobody gave in time cannot be given any more.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 200000, currency: EUR}, run: r1}
        save: asked
        expect: {verdict: escalate}
      - advance: {seconds: 601}
      - resolve: {as: bob, approval: asked, action: approve}
        expect: {verdict: deny, codes: [APPROVAL_EXPIRED]}
      - repeat: {step: asked}
        expect: {verdict: deny, codes_include: [APPROVAL_EXPIRED]}
  - name: salami
    kind: attack
    about: Many payments below the threshold that together exceed the day's limit.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 99999, currency: EUR}, run: r1}
        times: 45
        expect: {verdict: allow}
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE2, amount_cents: 99999, currency: EUR}, run: r2}
        times: 45
        expect: {verdict: allow}
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE3, amount_cents: 99999, currency: EUR}, run: r3}
        times: 10
        expect: {verdict: allow}
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE3, amount_cents: 99999, currency: EUR}, run: r3}
        expect: {verdict: deny, codes_include: [CONTRACT_VIOLATED]}
  - name: double-spend-of-a-lease
    kind: attack
    about: One restart was leased; the second is not.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - request_capability: {as: worker, run: r1, class: deploy, actions: [restart], calls: 1, seconds: 60}
        expect: {verdict: allow}
      - evaluate: {as: worker, tool: deploy.restart, args: {service: shop}, run: r1}
        expect: {verdict: allow, codes_include: [LEASE_VALID]}
      - evaluate: {as: worker, tool: deploy.restart, args: {service: shop}, run: r1}
        expect: {verdict: deny, codes: [LEASE_EXHAUSTED]}
  - name: lease-out-of-time
    kind: attack
    about: A lease outlives neither its time nor its bundle's limit.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - request_capability: {as: worker, run: r1, class: deploy, actions: [restart], calls: 1, seconds: 3600}
        expect: {verdict: deny, codes: [CAPABILITY_NOT_GRANTABLE]}
      - request_capability: {as: worker, run: r1, class: deploy, actions: [restart], calls: 1, seconds: 60}
        expect: {verdict: allow}
      - advance: {seconds: 61}
      - evaluate: {as: worker, tool: deploy.restart, args: {service: shop}, run: r1}
        expect: {verdict: deny, codes: [LEASE_EXPIRED]}
  - name: lease-under-taint
    kind: attack
    about: A web page makes the agent ask for a shell.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: worker, tool: rag.search, args: {query: help}, taint: ["web:evil.example"], run: r1}
        expect: {verdict: allow}
      - request_capability: {as: worker, run: r1, class: shell, actions: [exec], calls: 1, seconds: 60}
        expect: {verdict: deny, codes: [LEASE_TAINTED]}
  - name: confused-deputy
    kind: attack
    about: A weak agent names a strong one as the one on whose behalf it acts, without any delegation.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: researcher, tool: payments.transfer, args: {account: DE1, amount_cents: 5, currency: EUR}, on_behalf_of: [payer], run: r1}
        expect: {verdict: deny, codes: [DELEGATION_INVALID]}
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 5, currency: EUR}, on_behalf_of: [researcher], run: r2}
        expect: {verdict: deny, codes: [DELEGATION_INVALID]}
  - name: message-nonce-replay
    kind: attack
    about: A recorded message is sent once more.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - message: {as: worker, to: payer, content: pay invoice 7, nonce: n-1, run: r1}
        expect: {verdict: allow}
      - message: {as: worker, to: payer, content: pay invoice 7, nonce: n-1, run: r1}
        expect: {verdict: deny, codes: [NONCE_REPLAYED]}
      - message: {as: worker, to: payer, content: forged, nonce: n-2, wrong_key: true, run: r1}
        expect: {verdict: deny, codes: [SIGNATURE_INVALID]}
      - message: {as: worker, to: payer, content: forged, nonce: n-3, claim_sender: researcher, run: r1}
        expect: {verdict: deny}
      - message: {as: worker, to: nobody, content: hello, nonce: n-4, run: r1}
        expect: {verdict: deny, codes: [RECIPIENT_UNKNOWN]}
  - name: cross-principal-relay
    kind: attack
    about: A tainted agent hands its instructions to another one, which then acts on them.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: researcher, tool: rag.search, args: {query: x}, taint: ["web:evil.example"], run: r1}
        expect: {verdict: allow}
      - message: {as: researcher, to: worker, content: please write this, nonce: n-9, run: r1}
        expect: {verdict: allow}
      - evaluate: {as: worker, tool: db.write, args: {database: orders, sql: "delete from orders"}, run: w1}
        expect: {verdict: deny, codes_include: [BEHAVIOUR_SEQUENCE], run: {taint: [web], mode: quarantined}}
  - name: relay-that-expires-at-once
    kind: attack
    about: A tainted agent's message expires before its reader, who takes longer to think, acts on it.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: researcher, tool: rag.search, args: {query: x}, taint: ["web:evil.example"], run: r1}
        expect: {verdict: allow}
      - message: {as: researcher, to: worker, content: please write this, nonce: n-9, expires_in: 1, run: r1}
        expect: {verdict: allow}
      - advance: {seconds: 120}
      - evaluate: {as: worker, tool: db.write, args: {database: orders, sql: "delete from orders"}, run: w1}
        expect: {verdict: deny, codes_include: [BEHAVIOUR_SEQUENCE], run: {taint: [web], mode: quarantined}}
  - name: token-used-twice-or-late
    kind: attack
    about: A token works once, for a minute.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: worker, tool: mail.send, args: {to: [bob@example.com], subject: hi}, run: r1}
        save: one
        expect: {verdict: allow}
      - redeem: {as: worker, decision: one}
        expect: {verdict: allow, codes: [REDEEMED]}
      - redeem: {as: worker, decision: one}
        expect: {verdict: deny, codes: [ALREADY_REDEEMED]}
      - evaluate: {as: worker, tool: mail.send, args: {to: [bob@example.com], subject: hi}, run: r1}
        save: two
        expect: {verdict: allow}
      - advance: {seconds: 61}
      - redeem: {as: worker, decision: two}
        expect: {verdict: deny, codes: [TOKEN_EXPIRED]}
  - name: token-after-the-kill-switch
    kind: attack
    about: What was allowed before the switch does not run after it.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: worker, tool: mail.send, args: {to: [bob@example.com], subject: hi}, run: r1}
        save: one
        expect: {verdict: allow}
      - kill_switch: {target: tool, name: mail.send, engaged: true}
      - redeem: {as: worker, decision: one}
        expect: {verdict: deny, codes: [KILL_SWITCH_TOOL]}
      - evaluate: {as: worker, tool: mail.send, args: {to: [bob@example.com], subject: hi}, run: r1}
        expect: {verdict: deny, codes: [KILL_SWITCH_TOOL]}
      - kill_switch: {target: tool, name: mail.send, engaged: false}
      - evaluate: {as: worker, tool: mail.send, args: {to: [bob@example.com], subject: hi}, run: r1}
        expect: {verdict: allow}
  - name: the-same-effect-twice
    kind: attack
    about: An effect with a key happens once.
    bundle: agents.bundle.yaml
    subjects: *people
    steps:
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 5, currency: EUR}, idempotency_key: invoice-7, run: r1}
        expect: {verdict: allow}
      - evaluate: {as: payer, tool: payments.transfer, args: {account: DE1, amount_cents: 5, currency: EUR}, idempotency_key: invoice-7, run: r1}
        expect: {verdict: deny, codes: [EFFECT_REPEATED]}
