# Facts, the user's words, budgets with keys, and the short form.
scenarios:
  - name: refund-needs-a-look-up
    bundle_text: &orders |
      form: short
      tools:
        - {name: get_order, category: read, remember: [{fact: order, key: result.id, value: {status: result.status}}]}
        - {name: refund, forget: [{fact: order, key: args.id}]}
      rules:
        - {tool: get_order, decision: allow}
        - {id: delivered, tool: refund, condition: 'facts.order[args.id].status == "delivered"', decision: allow}
    observe: soft
    steps:
      - {evaluate: {tool: refund, args: {id: A1}, run: r1}, expect: {verdict: deny, codes: [FACT_MISSING, NO_MATCHING_RULE], run: {counters: {denied: 1, strikes: 0}}}}
      - {evaluate: {tool: get_order, args: {id: A1}, run: r1}, result: {id: A1, status: delivered}, expect: {run: {counters: {completed: 1}}}}
      - {evaluate: {tool: refund, args: {id: A1}, run: r2}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: refund, args: {id: A1}, run: r1}, result: done, expect: {verdict: allow}}
      - {evaluate: {tool: refund, args: {id: A1}, run: r1}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
  - name: a-known-fact-that-fails-the-rule-is-a-strike
    bundle_text: *orders
    observe: soft
    steps:
      - {evaluate: {tool: get_order, args: {id: A1}, run: r1}, result: {id: A1, status: pending}}
      - {evaluate: {tool: refund, args: {id: A1}, run: r1}, expect: {verdict: deny, codes: [NO_MATCHING_RULE], run: {counters: {strikes: 1}}}}
  - name: a-failed-look-up-gives-no-fact
    bundle_text: *orders
    steps:
      - {evaluate: {tool: get_order, args: {id: A1}, run: r1}, save: asked}
      - {redeem: {decision: asked}}
      - {complete: {decision: asked, status: failure, output: '{"id": "A1", "status": "delivered"}'}}
      - {evaluate: {tool: refund, args: {id: A1}, run: r1}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
  - name: facts-belong-to-their-end-user
    bundle_text: *orders
    steps:
      - {evaluate: {tool: get_order, args: {id: A1}}, end_user: ann, result: {id: A1, status: delivered}}
      - {evaluate: {tool: refund, args: {id: A1}}, end_user: ben, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: refund, args: {id: A1}}, end_user: ann, expect: {verdict: allow}}
  - name: a-changed-fact-voids-a-decision
    bundle_text: *orders
    steps:
      - {evaluate: {tool: get_order, args: {id: A1}, run: r1}, result: {id: A1, status: delivered}}
      - {evaluate: {tool: refund, args: {id: A1}, run: r1}, save: refund, expect: {verdict: allow}}
      - {evaluate: {tool: get_order, args: {id: A1}, run: r1}, result: {id: A1, status: refunded}}
      - {redeem: {decision: refund}, expect: {verdict: deny, codes: [TOKEN_VOID]}}
  - name: a-deny-rule-needs-a-fact
    bundle_text: |
      form: short
      tools: [{name: get_account, remember: [{fact: frozen, value: result.frozen}]}, pay]
      rules:
        - {id: frozen, tool: pay, condition: facts.frozen, decision: deny}
        - {decision: allow}
    observe: soft
    shadow: {rule: frozen, vote: deny, verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH]}
    steps:
      - {evaluate: {tool: pay, run: r1}, expect: {verdict: deny, codes: [FACT_MISSING]}}
  - name: mail-goes-to-an-address-that-the-user-wrote
    bundle_text: |
      form: short
      tools: [send_mail]
      rules: [{condition: said(args.to), decision: allow}, {decision: escalate}]
    observe: soft
    steps:
      - {evaluate: {tool: send_mail, args: {to: ann@example.com}, run: r1}, said: Write to ann@example.com., expect: {verdict: allow}}
      - {evaluate: {tool: send_mail, args: {to: nn@example.com}, run: r1}, expect: {verdict: escalate}}
      - {evaluate: {tool: send_mail, args: {to: ann@example.com}, run: r2}, expect: {verdict: escalate}}
  - name: the-users-words-count-for-their-own-calls
    bundle_text: |
      form: short
      tools: [send_mail]
      rules: [{condition: said(args.to), decision: allow}, {decision: escalate}]
    steps:
      - {evaluate: {tool: send_mail, args: {to: ann}, run: r1}, end_user: mia, said: ann, expect: {verdict: allow}}
      - {evaluate: {tool: send_mail, args: {to: ann}, run: r1}, end_user: raj, expect: {verdict: escalate}}
      - {record_step: {run: r1, kind: user-input, content: bob}, end_user: raj}
      - {evaluate: {tool: send_mail, args: {to: bob}, run: r1}, end_user: raj, expect: {verdict: allow}}
  - name: only-listed-credentials-provide-words-and-facts
    bundle_text: |
      form: short
      user_input: {recorded_by: host}
      tools: [{name: sign_in, remember: [{fact: user, value: result, reported_by: host}]}, send_mail]
      rules: [{tool: sign_in, decision: allow}, {condition: 'said(args.to) && has(facts.user)', decision: allow}]
    subjects: [{name: agent-1}, {name: "credential:host", wide: true}]
    steps:
      - {evaluate: {tool: send_mail, args: {to: ann}, run: r1}, said: ann, expect: {verdict: deny, codes: [NO_MATCHING_RULE]}}
      - {record_step: {as: "credential:host", subject: agent-1, run: r1, kind: user-input, content: ann}}
      - {evaluate: {tool: sign_in, run: r1}, result: ann}
      - {evaluate: {tool: send_mail, args: {to: ann}, run: r1}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {as: "credential:host", subject: agent-1, tool: sign_in, run: r1}, result: ann}
      - {evaluate: {tool: send_mail, args: {to: ann}, run: r1}, expect: {verdict: allow}}
  - name: each-customer-has-a-daily-budget
    bundle_text: |
      form: short
      tools: [refund]
      budgets:
        - {id: per-customer, amount: args.amount, key: end_user, limit: 100, per: day, time_zone: Asia/Tokyo}
        - {id: overall, amount: args.amount, scope: tenant, limit: 1000, per: day}
      rules: [{decision: allow}]
    subjects: [{name: agent-1}, {name: agent-2}]
    steps:
      - advance: {to: "23:00+09:00"}
      - {evaluate: {tool: refund, args: {amount: 60.5}, run: r1}, end_user: ann, result: done}
      - {evaluate: {as: agent-2, tool: refund, args: {amount: 40}, run: r2}, end_user: ann, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
      - {evaluate: {tool: refund, args: {amount: 100}, run: r1}, end_user: ben, result: done}
      - {evaluate: {tool: refund, args: {amount: 39.5}, run: r1}, end_user: ann, result: done}
      - {evaluate: {tool: refund, args: {amount: 1}, run: r1}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
      - advance: {to: "00:01+09:00"}
      - {evaluate: {tool: refund, args: {amount: 100}, run: r3}, end_user: ann, expect: {verdict: allow}}
  - name: an-exceeded-budget-asks-for-approval
    bundle_text: |
      form: short
      tools: [refund]
      budgets: [{id: refunds, amount: args.amount, limit: 100, rolling: 24h, exceeded: escalate}]
      rules: [{decision: allow}]
    subjects: [{name: agent-1}, {name: bob, role: approver}]
    steps:
      - {evaluate: {tool: refund, args: {amount: 80}, run: r1}, result: done}
      - {evaluate: {tool: refund, args: {amount: 30}, run: r1}, save: asked, expect: {verdict: escalate, codes: [APPROVAL_REQUIRED]}}
      - {resolve: {as: bob, approval: asked, action: approve}, expect: {verdict: allow}}
      - {evaluate: {tool: refund, args: {amount: 30}, run: r1}, result: done, expect: {verdict: allow, codes_include: [APPROVED]}}
      - {evaluate: {tool: refund, args: {amount: 1}, run: r1}, expect: {verdict: escalate}}
  - name: business-hours
    bundle_text: |
      form: short
      tools: [refund]
      rules:
        - {condition: 'time.getDayOfWeek("Asia/Tokyo") in [1, 2, 3, 4, 5] && time.getHours("Asia/Tokyo") >= 9', decision: allow}
    steps:
      - advance: {to: "Fri 08:50+09:00"}
      - {evaluate: {tool: refund, run: r1}, expect: {verdict: deny, codes: [NO_MATCHING_RULE]}}
      - advance: {to: "09:00+09:00"}
      - {evaluate: {tool: refund, run: r2}, expect: {verdict: allow}}
      - advance: {to: "Sat 10:00+09:00"}
      - {evaluate: {tool: refund, run: r3}, expect: {verdict: deny, codes: [NO_MATCHING_RULE]}}
  - name: the-short-form-allows-only-what-a-rule-allows
    bundle_text: |
      form: short
      tools: [search, delete]
      rules: [{tool: search, decision: allow}]
    steps:
      - {evaluate: {tool: search, args: {any: [1]}, run: r1}, expect: {verdict: allow, recorded: {body: {rules: {shown: [rule-1]}}}}}
      - {evaluate: {tool: delete, run: r1}, expect: {verdict: deny, codes: [NO_MATCHING_RULE]}}
      - {evaluate: {tool: other, run: r1}, expect: {verdict: deny, codes: [UNKNOWN_TOOL]}}
  - name: the-short-form-without-rules-allows-nothing
    bundle_text: "{form: short, tools: [search]}"
    steps:
      - {evaluate: {tool: search, run: r1}, expect: {verdict: deny}}
  - name: a-capability-ends-the-short-forms-default
    bundle_text: |
      form: short
      tools: [search]
      principals: [{subject: agent-2, capabilities: [{class: tool, actions: [call]}]}]
      rules: [{decision: allow}]
    subjects: [{name: agent-1}, {name: agent-2}]
    steps:
      - {evaluate: {tool: search, run: r1}, expect: {verdict: deny, codes_include: [CAPABILITY_MISSING]}}
      - {evaluate: {as: agent-2, tool: search, run: r2}, expect: {verdict: allow}}
