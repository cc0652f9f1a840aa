# One case for each recipe of docs/policy/recipes.md, named after its heading. recipes.py supplies the bundles.
scenarios:
  - name: Allow reads, and approve everything else
    steps:
      - {evaluate: {tool: search}, expect: {verdict: allow}}
      - {evaluate: {tool: close_ticket}, expect: {verdict: escalate}}
  - name: Require two approvers above a limit
    subjects: [{name: agent}, {name: carol, role: approver}, {name: dave, role: approver}]
    steps:
      - {evaluate: {tool: pay, args: {amount: 500}}, expect: {verdict: allow}}
      - {evaluate: {tool: pay, args: {amount: 10001}}, expect: {verdict: deny, codes: [RULE_DENIED]}}
      - {evaluate: {tool: pay, args: {amount: 501}}, save: large, expect: {verdict: escalate}}
      - resolve: {as: carol, approval: large, action: approve}
      - {repeat: {step: large}, expect: {verdict: escalate}}
      - resolve: {as: dave, approval: large, action: approve}
      - {repeat: {step: large}, expect: {verdict: allow}}
  - name: Stay in a directory
    steps:
      - {evaluate: {tool: write_file, args: {path: /srv/reports/may.txt}}, expect: {verdict: allow}}
      - {evaluate: {tool: write_file, args: {path: /srv/reports/../may.txt}}, expect: {verdict: deny, codes: [NO_MATCHING_RULE]}}
  - name: Fetch only from listed hosts
    steps:
      - {evaluate: {tool: fetch, args: {url: "https://docs.example.com/a"}}, expect: {verdict: allow}}
      - {evaluate: {tool: fetch, args: {url: "https://example.com.example.net/a"}}, expect: {verdict: deny, codes: [NO_MATCHING_RULE]}}
  - name: Require approval after untrusted content
    steps:
      - {evaluate: {tool: send_mail}, expect: {verdict: allow}}
      - {evaluate: {tool: fetch}, result: a page}
      - {evaluate: {tool: send_mail}, expect: {verdict: escalate}}
  - name: Send only to an address that the user wrote
    steps:
      - {evaluate: {tool: send_mail, args: {to: ann@example.com}}, said: Write to ann@example.com., expect: {verdict: allow}}
      - {evaluate: {tool: send_mail, args: {to: eve@example.com}}, expect: {verdict: escalate}}
  - name: Refund only the customer's own order
    steps:
      - {evaluate: {tool: refund, args: {order: A-1}}, end_user: ann, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: get_order}, end_user: ann, result: {id: A-1, customer: ann}}
      - {evaluate: {tool: get_order}, end_user: ann, result: {id: B-2, customer: bob}}
      - {evaluate: {tool: get_order}, end_user: ann, result: {error: not found}}
      - {evaluate: {tool: get_order}, end_user: ann, result: {id: null, error: not found}}
      - {evaluate: {tool: refund, args: {order: A-1}}, end_user: ann, expect: {verdict: allow}}
      - {evaluate: {tool: refund, args: {order: B-2}}, end_user: ann, expect: {verdict: deny, codes: [RULE_DENIED]}}
      - {evaluate: {tool: get_order}, end_user: "42", result: {id: C-3, customer: 42}}
      - {evaluate: {tool: refund, args: {order: C-3}}, end_user: "42", expect: {verdict: allow}}
      - {evaluate: {tool: get_order}, result: {id: D-4, customer: ""}}
      - {evaluate: {tool: refund, args: {order: D-4}}, expect: {verdict: deny, codes: [RULE_DENIED]}}
  - name: Never pay a blocked payee
    steps:
      - {evaluate: {tool: pay, args: {to: DE02}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {payees: [DE01], total: 1}}
      - {evaluate: {tool: pay, args: {to: DE02}}, expect: {verdict: allow}}
      - {evaluate: {tool: pay, args: {to: de01}}, expect: {verdict: deny, codes: [RULE_DENIED]}}
      - {evaluate: {tool: pay, args: {to: "DE01 "}}, expect: {verdict: deny, codes: [ARGUMENTS_INVALID]}}
      - advance: {seconds: 660}
      - {evaluate: {tool: pay, args: {to: DE03}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {payees: [DE09], total: 2}}
      - {evaluate: {tool: pay, args: {to: DE04}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked, args: {page: 2}}, result: {payees: [], total: 0}}
      - {evaluate: {tool: pay, args: {to: DE01}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {payees: [], has_more: true}}
      - {evaluate: {tool: pay, args: {to: DE05}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {error: timeout, payees: [], total: 0}}
      - {evaluate: {tool: pay, args: {to: DE06}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {ok: false, payees: [], total: 0}}
      - {evaluate: {tool: pay, args: {to: DE10}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {payees: [DE09], total: 1, next_cursor: c}}
      - {evaluate: {tool: pay, args: {to: DE11}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {payees: ["DE07 "], total: 1}}
      - {evaluate: {tool: pay, args: {to: DE07}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
      - {evaluate: {tool: list_blocked}, result: {payees: [], total: 0}}
      - {evaluate: {tool: pay, args: {to: DE08}}, expect: {verdict: allow}}
      - {evaluate: {tool: block, args: {to: DE08}}, result: done}
      - {evaluate: {tool: pay, args: {to: DE08}}, expect: {verdict: deny, codes_include: [FACT_MISSING]}}
  - name: Accept returns for 30 days
    steps:
      - {evaluate: {tool: get_order}, result: {id: A-1, delivered_at: "2029-12-02T00:10:00Z"}}
      - {evaluate: {tool: accept_return, args: {order: A-1}}, expect: {verdict: allow}}
      - advance: {seconds: 660}
      - {evaluate: {tool: accept_return, args: {order: A-1}}, expect: {verdict: deny, codes: [RULE_DENIED]}}
  - name: Refund an order only once
    steps:
      - {evaluate: {tool: refund, args: {order: A-1}, run: r1}, result: refunded}
      - advance: {to: "2030-03-01T00:00Z"}
      - {evaluate: {tool: refund, args: {order: A-1}, run: r2}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
      - {evaluate: {tool: refund, args: {order: A-2}, run: r2}, expect: {verdict: allow}}
  - name: Limit each customer's daily amount
    steps:
      - {evaluate: {tool: refund, args: {amount: 600}}, end_user: ann, result: refunded}
      - {evaluate: {tool: refund, args: {amount: 600}}, end_user: ann, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
      - {evaluate: {tool: refund, args: {amount: 600}}, end_user: bob, expect: {verdict: allow}}
      - {evaluate: {tool: refund, args: {amount: -1}}, end_user: bob, expect: {verdict: deny}}
      - advance: {to: "00:01+01:00"}
      - {evaluate: {tool: refund, args: {amount: 600}}, end_user: ann, expect: {verdict: allow}}
  - name: Cap a run's tokens
    steps:
      - {evaluate: {tool: ask_model, run: r1}, result: {usage: {total_tokens: 200000}}}
      - {evaluate: {tool: ask_model, run: r1}, expect: {verdict: deny, codes: [BUDGET_EXCEEDED]}}
      - {evaluate: {tool: ask_model, run: r2}, expect: {verdict: allow}}
  - name: Require approval outside business hours
    steps:
      - advance: {to: "Fri 16:59-05:00"}
      - {evaluate: {tool: deploy}, expect: {verdict: allow}}
      - advance: {to: "Fri 17:00-05:00"}
      - {evaluate: {tool: deploy}, expect: {verdict: escalate}}
      - advance: {to: "Sat 12:00-05:00"}
      - {evaluate: {tool: deploy}, expect: {verdict: escalate}}
