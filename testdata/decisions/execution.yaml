# Redeem and Complete: what was allowed runs once, as it was decided, where it was decided for.
scenarios:
  - name: redeemed-and-completed
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - redeem: {decision: one}
        expect: {verdict: allow, codes: [REDEEMED], run: {id: r1, open_intents: 1}, recorded: {type: dare.tool.request, run_id: r1, body: {verdict: allow, tool: note.write}}}
      - complete: {decision: one, output: done, usage: {tokens: 5}}
        expect: {verdict: allow, codes: [REDEEMED], run: {id: r1, open_intents: 0}, recorded: {type: dare.tool.response, body: {status: success}}}
  - name: redeemed-twice
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [ALREADY_REDEEMED], run: {id: r1, open_intents: 1}}}
      - {complete: {decision: one}, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [ALREADY_REDEEMED]}}
      - {complete: {decision: one}, expect: {verdict: deny, codes: [DECISION_UNKNOWN]}}
  - name: redeemed-a-deny
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {}, run: r1}, save: one, expect: {verdict: deny}}
      - redeem: {decision: one}
        expect: {verdict: deny, codes: [DECISION_UNKNOWN], recorded: {run_id: null, body: {tool: null}}}
      - {complete: {decision: one}, expect: {verdict: deny, codes: [DECISION_UNKNOWN]}}
  - name: completed-before-it-was-redeemed
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {complete: {decision: one}, expect: {verdict: deny, codes: [DECISION_UNKNOWN]}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
  - name: redeemed-at-the-last-moment
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {advance: {seconds: 59}}
      - {redeem: {decision: one}, expect: {verdict: allow, codes: [REDEEMED]}}
  - name: redeemed-too-late
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {advance: {seconds: 60}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [TOKEN_EXPIRED]}}
      - {tick: {}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [TOKEN_EXPIRED]}}
  - name: redeemed-with-other-arguments
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: pay.send, args: {to: a, cents: 5}, run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one, inputs: '{"to":"b","cents":5}'}, expect: {verdict: deny, codes: [REQUEST_MISMATCH]}}
      - {redeem: {decision: one, inputs: '{"cents":5,"to":"a" }'}, expect: {verdict: deny, codes: [REQUEST_MISMATCH]}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
  - name: redeemed-by-somebody-else
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: agent-2}, {name: gateway, wide: true}]
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {as: agent-2, decision: one}, expect: {verdict: deny, codes: [SUBJECT_MISMATCH]}}
      - {redeem: {as: gateway, decision: one}, expect: {verdict: allow, codes: [REDEEMED]}}
      - {complete: {as: agent-1, decision: one}, expect: {verdict: deny, codes: [SUBJECT_MISMATCH]}}
      - {complete: {as: gateway, decision: one}, expect: {verdict: allow}}
  - name: redeemed-where-it-was-not-meant-for
    bundle: bundles/world.yaml
    subjects: &people [{name: agent-1, owner: olga}, {name: agent-2}, {name: tina, role: approver}, {name: theo, role: approver}, {name: olga, role: approver}]
    steps: &audience
      - {evaluate: {tool: pay.send, args: {to: a, cents: 2000}, run: r1}, save: asked, expect: {verdict: escalate}}
      - {resolve: {as: tina, approval: asked, action: approve, conditions: ["audience:gateway-1"]}, expect: {verdict: allow}}
      - {repeat: {step: asked}, save: granted, expect: {verdict: allow, details: {audience: gateway-1}}}
      - {redeem: {decision: granted}, expect: {verdict: deny, codes: [AUDIENCE_MISMATCH]}}
      - {redeem: {decision: granted, audience: gateway-2}, expect: {verdict: deny, codes: [AUDIENCE_MISMATCH]}}
      - {redeem: {decision: granted, audience: gateway-1}, expect: {verdict: allow}}
  - name: redeemed-where-it-was-not-meant-for-observed
    bundle: bundles/world.yaml
    subjects: *people
    steps:
      - {evaluate: {tool: pay.send, args: {to: a, cents: 2000}, run: r1}, save: asked, expect: {verdict: escalate}}
      - {resolve: {as: tina, approval: asked, action: approve, conditions: ["audience:gateway-1"]}, expect: {verdict: allow}}
      - {repeat: {step: asked}, save: granted, expect: {verdict: allow}}
      - {configure: {observe: true}}
      - {redeem: {decision: granted, audience: gateway-2}, expect: {verdict: deny, codes: [AUDIENCE_MISMATCH]}}
      - {redeem: {decision: granted, audience: gateway-1}, expect: {verdict: allow}}
  - name: obligation-that-nobody-can-fulfil
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {evaluate: {tool: report.print, args: {id: 1}, run: r1}, expect: {verdict: deny, codes: [OBLIGATION_UNSUPPORTED]}}
      - {evaluate: {tool: report.print, args: {id: 1}, fulfils: [notify], run: r1}, expect: {verdict: deny, codes: [OBLIGATION_UNSUPPORTED], run: {counters: {denied: 2, strikes: 0}}}}
  - name: obligation-fulfilled
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - evaluate: {tool: report.print, args: {id: 1}, fulfils: [redact], run: r1}
        save: one
        expect: {verdict: allow, recorded: {body: {effects: {obligations: [{type: redact, required: true}]}}}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
      - {complete: {decision: one, fulfilled: [redact]}, expect: {verdict: allow, codes: [REDEEMED]}}
  - name: obligation-without-a-proof
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: report.print, args: {id: 1}, fulfils: [redact], run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
      - {complete: {decision: one}, expect: {verdict: allow, codes: [OBLIGATION_UNSUPPORTED, REDEEMED], details: {missing_obligation: redact}}}
  - name: failure-owes-nothing
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: report.print, args: {id: 1}, fulfils: [redact], run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
      - {complete: {decision: one, status: failure}, expect: {verdict: allow, codes: [REDEEMED]}}
  - name: outcome-of-a-run-that-was-closed
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
      - {close_run: {run: r1}}
      - {complete: {decision: one, status: unknown}, expect: {verdict: allow, codes: [REDEEMED], run: {id: r1, mode: closed, open_intents: 1}}}
      - {complete: {decision: one, status: success}, expect: {verdict: allow, codes: [REDEEMED], run: {id: r1, mode: closed, open_intents: 0}}}
  - name: token-of-a-lease-that-was-revoked
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {request_capability: {class: shell, actions: [exec], calls: 2, seconds: 60, run: r1}, save: lease, expect: {verdict: allow}}
      - {evaluate: {tool: sh.exec, args: {command: ls}, run: r1}, save: one, expect: {verdict: allow, codes: [ALLOWED_RULES_PASSED, ALLOWLIST_MATCH, LEASE_VALID]}}
      - {revoke: {as: admin, lease: lease}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [TOKEN_VOID]}}
  - name: retry-of-a-redemption
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one}, save: first, expect: {verdict: allow}}
      - {repeat: {step: first}, expect: {verdict: allow, codes: [REDEEMED], replayed: true}}
  - name: a-presumed-failure-ends-its-call
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
      - {complete: {decision: one, status: presumed-failure}, expect: {verdict: allow, codes: [REDEEMED, FAILURE_PRESUMED], run: {id: r1, open_intents: 0}}}
  - name: suspended-and-resumed-for-its-end-user
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1, source_labels: [end_user=ann]}, save: one, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: allow}}
      - {complete: {decision: one, status: suspended}, expect: {verdict: allow, run: {id: r1, open_intents: 1}}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, end_user: ben, expect: {verdict: allow, codes_include: [ALLOWLIST_MATCH]}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1, source_labels: [end_user=ann]}, save: two, expect: {verdict: allow, codes: [RESUMED]}}
      - {redeem: {decision: two}, expect: {verdict: allow}}
      - {complete: {decision: two}, expect: {verdict: allow, run: {id: r1, open_intents: 0}}}
