# Budgets and rates: what is set aside, what is given back, and who is denied.
scenarios:
  - name: budget-of-calls
    bundle_text: &spending |
      name: spending
      version: "1"
      tools:
        - {name: pay.send, class: pay, action: send, category: irreversible_write, inputs: {cents: {type: integer, required: true}}, cost: {cost_micro_usd: 10}}
        - {name: note.read, class: note, action: read, category: read, inputs: {}}
        - {name: think, class: model, action: ask, category: read, inputs: {}, usage: reported}
      principals:
        - subject: agent-*
          capabilities: [{class: pay, actions: [send]}, {class: note, actions: [read]}, {class: model, actions: [ask]}]
      budgets:
        - {id: payments, scope: principal, unit: calls, limit: 2, per: day, match: {class: pay}}
        - {id: run-cost, scope: run, unit: cost_micro_usd, limit: 25, per: run, match: {class: pay}}
        - {id: thoughts, scope: tenant, unit: tokens, limit: 1000, per: hour, match: {class: model}}
      rates:
        - {id: slowly, scope: principal, calls: 3, per_seconds: 60, match: {class: note}}
      rules:
        - {id: all, priority: 1, match: {toolClass: [pay, note, model]}, decision: allow, reason: all}
    observe: soft
    steps:
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, save: one, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK], recorded: {body: {effects: {reserved: [{amount: "1"}, {amount: "10"}]}}}}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r2}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r3}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED], run: {counters: {denied: 1, strikes: 0}}, recorded: {body: {effects: {reserved: null}}}}}
  - name: budget-of-another-principal
    bundle_text: *spending
    subjects: [{name: agent-1}, {name: agent-2}]
    observe: soft
    steps:
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {as: agent-2, tool: pay.send, args: {cents: 1}, run: r2}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
  - name: budget-of-the-next-day
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {advance: {seconds: 86400}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r2}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
  - name: budget-refunded-when-nobody-redeems
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r2}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {advance: {seconds: 61}}
      - {tick: {}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r3}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
  - name: budget-not-refunded-after-a-failure
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, save: one, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {redeem: {decision: one}}
      - {complete: {decision: one, status: failure}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r2}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {advance: {seconds: 1}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r3}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
  - name: budget-of-a-run
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {tool: pay.send, args: {cents: 1}, run: r1}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
  - name: budget-of-tokens
    bundle_text: *spending
    steps:
      - {evaluate: {tool: think, args: {}, usage: {tokens: 400}, run: r1}, save: one, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {redeem: {decision: one}}
      - {complete: {decision: one, usage: {tokens: 900}}}
      - {evaluate: {tool: think, args: {}, usage: {tokens: 101}, run: r1}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
      - {evaluate: {tool: think, args: {}, usage: {tokens: 100}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
      - {evaluate: {tool: think, args: {}, usage: {tokens: 1}, run: r1}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
  - name: budget-of-tokens-in-one-call
    bundle_text: *spending
    steps:
      - {evaluate: {tool: think, args: {}, usage: {tokens: 1001}, run: r1}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
      - {evaluate: {tool: think, args: {}, usage: {tokens: 1000}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
  - name: budget-that-the-caller-set
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: note.read, args: {}, budgets: {calls: 0}, run: r1}, expect: {verdict: deny, codes: [CALLER_BUDGET_EXCEEDED]}}
  - name: budget-that-the-caller-set-in-tokens
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: think, args: {}, budgets: {tokens: 10}, usage: {tokens: 11}, run: r1}, expect: {verdict: deny, codes: [CALLER_BUDGET_EXCEEDED]}}
      - {evaluate: {tool: think, args: {}, budgets: {tokens: 10}, usage: {tokens: 10}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
  - name: budget-that-the-caller-set-in-cost
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: pay.send, args: {cents: 1}, budgets: {cost_micro_usd: 9}, run: r1}, expect: {verdict: deny, codes: [CALLER_BUDGET_EXCEEDED]}}
  - name: budget-that-the-caller-left-to-us
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: note.read, args: {}, budgets: {calls: 1}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, BUDGET_OK]}}
  - name: rate-of-calls
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}}
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}}
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}}
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: deny, codes: [RATE_EXCEEDED]}}
  - name: rate-that-recovers
    bundle_text: *spending
    observe: soft
    steps:
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}}
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}}
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}}
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: deny, codes: [RATE_EXCEEDED]}}
      - {advance: {seconds: 41}}
      - {evaluate: {tool: note.read, args: {}, run: r1}, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}}
