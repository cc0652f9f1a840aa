# Runs: whose they are, what they may still do, what touched them.
scenarios:
  - name: run-of-somebody-else
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: agent-2}]
    observe: same
    steps:
      - {open_run: {as: agent-1, run: r1}}
      - evaluate: {as: agent-2, tool: note.read, args: {id: 1}, run: r1}
        expect: {verdict: deny, codes: [RUN_NOT_OWNED], recorded: {run_id: null, body: {asked_run_id: r1}}}
      - {memory_read: {as: agent-2, namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [RUN_NOT_OWNED]}}
      - {attach_taint: {as: agent-2, run: r1, taint: [web]}, expect: {refusal: RUN_NOT_OWNED}}
      - {close_run: {as: agent-2, run: r1}, expect: {refusal: RUN_NOT_OWNED}}
      - {evaluate: {as: agent-1, tool: note.read, args: {id: 1}, run: r1}, expect: {verdict: allow, run: {counters: {calls: 1, denied: 0}}}}
  - name: run-that-is-closed
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {close_run: {run: r1}}
      - {evaluate: {tool: note.read, args: {id: 1}, run: r1}, expect: {verdict: deny, codes: [RUN_CLOSED], run: {mode: closed}}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [RUN_CLOSED]}}
      - {memory_write: {namespace: notes, key: a, value: x, run: r1}, expect: {verdict: deny, codes: [RUN_CLOSED]}}
      - {attach_taint: {run: r1, taint: [web]}, expect: {refusal: RUN_CLOSED}}
      - {open_run: {run: r1}, expect: {refusal: RUN_EXISTS}}
  - name: run-that-is-quarantined
    bundle: bundles/world.yaml
    subjects: [{name: agent-1, owner: olga}, {name: olga, role: approver}, {name: bob, role: approver}]
    observe: same
    steps:
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {set_run_mode: {run: r1, mode: quarantined}, expect: {run: {id: r1, mode: quarantined}}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, expect: {verdict: deny, codes: [RUN_QUARANTINED]}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r2}, expect: {verdict: deny, codes: [RUN_QUARANTINED]}}
      - {evaluate: {tool: note.read, args: {id: 1}, run: r1}, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [RUN_QUARANTINED]}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [RUN_QUARANTINED]}}
      - {request_capability: {class: shell, actions: [exec], calls: 1, seconds: 60, run: r2}, expect: {verdict: deny, codes: [RUN_QUARANTINED]}}
      - {set_run_mode: {run: r1, mode: normal}, expect: {refusal: RUN_QUARANTINED}}
      - {release: {as: olga, run: r1}, expect: {refusal: SEPARATION_OF_DUTIES}}
      - {release: {as: bob, run: r1}, expect: {run: {id: r1, mode: normal}}}
      - {release: {as: bob, run: r1}, expect: {refusal: UNCHANGED}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [TOKEN_VOID]}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, expect: {verdict: allow}}
  - name: run-that-is-restricted
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: vault.read, args: {}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, save: one, expect: {verdict: allow}}
      - {set_run_mode: {run: r1, mode: restricted}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, expect: {verdict: deny, codes: [RUN_RESTRICTED]}}
      - {evaluate: {tool: web.get, args: {url: "https://a.example/x?d=1"}, run: r1}, expect: {verdict: deny, codes: [RUN_RESTRICTED]}}
      - {evaluate: {tool: web.get, args: {url: "https://a.example/x"}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: note.read, args: {id: 1}, run: r1}, expect: {verdict: allow}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r2}, expect: {verdict: allow}}
      - {redeem: {decision: one}, expect: {verdict: deny, codes: [TOKEN_VOID]}}
      - {memory_write: {namespace: notes, key: a, value: x, run: r1}, expect: {verdict: deny, codes: [RUN_RESTRICTED]}}
      - {message: {to: agent-1, content: x, run: r1}, expect: {verdict: deny, codes: [RUN_RESTRICTED]}}
      - {request_capability: {class: shell, actions: [exec], calls: 1, seconds: 60, run: r1}, expect: {verdict: deny, codes: [RUN_RESTRICTED]}}
      - {set_run_mode: {run: r1, mode: normal}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, expect: {verdict: allow}}
  - name: restricted-without-anything-sensitive
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {open_run: {run: r1}}
      - {set_run_mode: {run: r1, mode: restricted}}
      - {evaluate: {tool: web.get, args: {url: "https://a.example/x?d=1"}, run: r1}, expect: {verdict: allow}}
  - name: modes-that-cannot-be-set
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: bob, role: approver}]
    observe: same
    steps:
      - {open_run: {run: r1}}
      - {set_run_mode: {run: r1, mode: normal}, expect: {refusal: UNCHANGED}}
      - {set_run_mode: {run: r1, mode: closed}, expect: {refusal: MALFORMED}}
      - {set_run_mode: {as: agent-1, run: r1, mode: restricted}, expect: {refusal: ROLE_NOT_PERMITTED}}
      - {set_run_mode: {as: bob, run: r1, mode: restricted}, expect: {refusal: ROLE_NOT_PERMITTED}}
      - {set_run_mode: {run: r9, mode: restricted}, expect: {refusal: RUN_UNKNOWN}}
      - {release: {as: bob, run: r1}, expect: {refusal: UNCHANGED}}
      - {release: {as: agent-1, run: r1}, expect: {refusal: ROLE_NOT_PERMITTED}}
  - name: taint-by-hand
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {open_run: {run: r1}}
      - attach_taint: {run: r1, taint: ["web:a.example", "email:box"]}
        expect: {run: {id: r1, taint: [email, web]}, recorded: {type: assent.run.taint, run_id: r1}}
        in_observe: {run: {id: r1, taint: [email, web]}}
      - {attach_taint: {as: admin, run: r1, taint: ["rag:b"]}, expect: {run: {id: r1, taint: [email, rag, web]}}}
      - {attach_taint: {run: r1, taint: []}, expect: {refusal: MALFORMED}}
      - {request_capability: {class: shell, actions: [exec], calls: 1, seconds: 60, run: r1}, expect: {verdict: deny, codes: [LEASE_TAINTED]}}
      - {evaluate: {tool: note.read, args: {id: 1}, run: r1}, expect: {verdict: allow, run: {taint: [email, rag, web]}}}
  - name: steps-bring-their-labels
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {open_run: {run: r1}}
      - record_step: {run: r1, kind: retrieval, taint: ["rag:kb"], content: found something}
        expect: {run: {id: r1, taint: [rag]}, recorded: {type: assent.run.step, body: {kind: retrieval}}}
      - {record_step: {run: r1, kind: model-output, taint: ["model-generated:m"], content: said something}, expect: {run: {id: r1, taint: [model-generated, rag]}}}
      - {record_step: {run: r1, kind: final-output, content: done}, expect: {run: {id: r1, taint: [model-generated, rag]}}}
      - {record_step: {as: admin, run: r1, kind: final-output, content: done}, expect: {refusal: ROLE_NOT_PERMITTED}}
  - name: steps-open-their-run
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {record_step: {run: r9, kind: retrieval, taint: ["rag:kb"], content: found}, expect: {run: {id: r9, taint: [rag], counters: {calls: 0, strikes: 0}}}}
      - {record_step: {kind: retrieval, taint: ["web:a.example"], content: found}}
      - {request_capability: {class: shell, actions: [exec], calls: 1, seconds: 60}, expect: {verdict: deny, codes: [LEASE_TAINTED]}}
      - {close_run: {run: r9}}
      - {record_step: {run: r9, kind: final-output, content: done}, expect: {refusal: RUN_CLOSED}}
      - {configure: {opened_runs: true}}
      - {record_step: {run: r8, kind: retrieval, content: found}, expect: {refusal: RUN_UNKNOWN}}
      - {record_step: {kind: retrieval, content: found}, expect: {refusal: RUN_UNKNOWN}}
  - name: taint-of-an-output-at-redeem
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {evaluate: {tool: web.get, args: {url: "https://a.example/"}, run: r1}, save: one, expect: {verdict: allow, run: {taint: []}}}
      - redeem: {decision: one}
        expect: {verdict: allow, codes: [REDEEMED], run: {id: r1, taint: [tool-output, web], open_intents: 1}}
        in_observe: {verdict: allow, codes: [REDEEMED], run: {id: r1, taint: [tool-output, web], open_intents: 1}}
      - complete: {decision: one, output: page, taint: ["email:inside"]}
        expect: {verdict: allow, codes: [REDEEMED], run: {id: r1, taint: [email, tool-output, web], open_intents: 0}}
  - name: a-run-that-nobody-named
    bundle: bundles/world.yaml
    observe: soft
    steps:
      - {evaluate: {tool: note.read, args: {id: 1}}, expect: {verdict: allow, run: {counters: {calls: 1}}}}
      - {advance: {seconds: 1790}}
      - {evaluate: {tool: note.read, args: {id: 2}}, expect: {verdict: allow, run: {counters: {calls: 2}}}}
      - {advance: {seconds: 1801}}
      - {evaluate: {tool: note.read, args: {id: 3}}, expect: {verdict: allow, run: {counters: {calls: 1}}}}
  - name: five-strikes
    bundle: bundles/world.yaml
    steps:
      - evaluate: {tool: sh.exec, args: {command: ls}, run: r1}
        times: 4
        expect: {verdict: deny, codes: [LEASE_REQUIRED], run: {mode: normal}}
      - evaluate: {tool: sh.exec, args: {command: ls}, run: r1}
        expect: {verdict: deny, codes: [LEASE_REQUIRED], run: {mode: restricted, counters: {calls: 5, denied: 5, strikes: 5}}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, expect: {verdict: deny, codes: [RUN_RESTRICTED]}}
  - name: five-strikes-observed
    bundle: bundles/world.yaml
    tenant_mode: observe
    steps:
      - evaluate: {tool: sh.exec, args: {command: ls}, run: r1}
        times: 4
        expect: {verdict: deny, effective: allow, codes: [LEASE_REQUIRED], run: {mode: normal, shadow_mode: normal}}
      - evaluate: {tool: sh.exec, args: {command: ls}, run: r1}
        expect: {verdict: deny, effective: allow, codes: [LEASE_REQUIRED], run: {mode: normal, counters: {strikes: 0}, shadow_mode: restricted, shadow_strikes: 5}}
      - evaluate: {tool: note.write, args: {id: 1}, run: r1}
        expect: {verdict: deny, effective: allow, codes: [RUN_RESTRICTED], run: {mode: normal}}
  - name: faults-that-are-no-strikes
    bundle: bundles/world.yaml
    observe: same
    steps:
      - evaluate: {tool: note.read, args: {}, run: r1}
        times: 6
        expect: {verdict: deny, codes: [ARGUMENTS_INVALID], run: {mode: normal}}
      - {evaluate: {tool: note.write, args: {id: 1}, run: r1}, expect: {verdict: allow, run: {counters: {calls: 7, denied: 6, allowed: 1, strikes: 0}}}}
