# The memory firewall: who keeps, reads and forgets what, how long, and what had touched it.
scenarios:
  - name: memory-kept-and-read
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: agent-2}, {name: agent-3}]
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], recorded: {type: dare.memory.access, body: {op: write, key: a, quarantined: null}}}}
      - {memory_read: {as: agent-2, namespace: notes, key: a, run: r2}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], value: secret}}
  - name: memory-unknown
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_read: {namespace: notes, key: b, run: r1}, expect: {verdict: deny, codes: [MEMORY_UNKNOWN], recorded: {body: {effective: deny}}}}
      - {memory_forget: {namespace: notes, key: b, run: r1}, expect: {verdict: deny, codes: [MEMORY_UNKNOWN]}}
  - name: memory-forgotten
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_forget: {namespace: notes, key: a, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [MEMORY_UNKNOWN]}}
  - name: memory-of-another-writer
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: agent-2}, {name: agent-3}]
    observe: same
    steps:
      - {memory_write: {as: agent-2, namespace: notes, key: a, value: secret, run: r2}, expect: {verdict: deny, codes: [MEMORY_ACL], recorded: {body: {effective: deny}}}, in_observe: {verdict: allow, codes: [MEMORY_ACL], recorded: {body: {verdict: deny, effective: allow}}}}
  - name: memory-of-another-reader
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: agent-2}, {name: agent-3}]
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_read: {as: agent-3, namespace: notes, key: a, run: r3}, expect: {verdict: deny, codes: [MEMORY_ACL], recorded: {body: {effective: deny}}}, in_observe: {verdict: allow, codes: [MEMORY_ACL], recorded: {body: {verdict: deny, effective: allow}}}}
  - name: memory-nobody-declared
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: nowhere, key: a, value: secret, run: r1}, expect: {verdict: deny, codes: [MEMORY_ACL]}, in_observe: {verdict: allow, codes: [MEMORY_ACL], recorded: {body: {verdict: deny, effective: allow}}}}
  - name: memory-expired
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1, ttl_seconds: 60}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {advance: {seconds: 60}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [MEMORY_EXPIRED], recorded: {body: {effective: deny}}}}
  - name: memory-lives-no-longer-than-its-namespace
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1, ttl_seconds: 999999}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {advance: {seconds: 3600}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [MEMORY_EXPIRED]}}
  - name: memory-poisoned
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1, taint: ["web:evil.example"]}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], recorded: {body: {quarantined: true}}}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [MEMORY_QUARANTINED], recorded: {body: {effective: deny}}}}
      - {memory_quarantine: {namespace: notes, key: a, quarantined: false}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], run: {id: r1, taint: [web]}}}
  - name: memory-poisoned-where-something-was
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: clean, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_write: {namespace: notes, key: a, value: poison, run: r2, taint: ["web:evil.example"]}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], recorded: {body: {quarantined: true}}}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], value: clean, run: {id: r1, taint: []}}}
      - {memory_write: {namespace: notes, key: a, value: more, run: r2, taint: ["web:evil.example"]}, expect: {verdict: deny, codes: [MEMORY_QUARANTINED]}}
      - {memory_write: {namespace: notes, key: a, value: newer, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], value: newer, run: {id: r1, taint: []}}}
      - {memory_quarantine: {namespace: notes, key: a, quarantined: false}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], value: poison, run: {id: r1, taint: [web]}}}
  - name: memory-cleared-too-late
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: clean, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_write: {namespace: notes, key: a, value: poison, run: r2, ttl_seconds: 60, taint: ["web:evil.example"]}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], recorded: {body: {quarantined: true}}}}
      - {memory_write: {namespace: notes, key: b, value: poison, run: r2, ttl_seconds: 60, taint: ["web:evil.example"]}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], recorded: {body: {quarantined: true}}}}
      - {memory_quarantine: {namespace: notes, key: b, quarantined: true}}
      - {advance: {seconds: 60}}
      - {memory_quarantine: {namespace: notes, key: a, quarantined: false}, expect: {refusal: UNCHANGED}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], value: clean, run: {id: r1, taint: []}}}
      - {memory_quarantine: {namespace: notes, key: b, quarantined: false}}
      - {memory_read: {namespace: notes, key: b, run: r1}, expect: {verdict: deny, codes: [MEMORY_UNKNOWN], run: {id: r1, taint: []}}}
      - {memory_write: {namespace: notes, key: a, value: poison, run: r2}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], recorded: {body: {quarantined: true}}}}
  - name: memory-suspected
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_quarantine: {namespace: notes, key: a, quarantined: true}}
      - {memory_read: {namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [MEMORY_QUARANTINED]}}
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1}, expect: {verdict: deny, codes: [MEMORY_QUARANTINED]}}
      - {memory_forget: {namespace: notes, key: a, run: r1}, expect: {verdict: deny, codes: [MEMORY_QUARANTINED]}}
      - {memory_quarantine: {namespace: notes, key: a, quarantined: true}, expect: {refusal: UNCHANGED}}
  - name: memory-tainted
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: strict, key: a, value: secret, run: r1, taint: ["email:box"]}, expect: {verdict: deny, codes: [MEMORY_TAINTED], recorded: {body: {effective: deny}}}, in_observe: {verdict: allow, codes: [MEMORY_TAINTED], recorded: {body: {verdict: deny, effective: allow}}}}
  - name: memory-tainted-by-the-run
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {evaluate: {tool: note.read, args: {id: 1}, taint: [web], run: r1}, expect: {verdict: allow}}
      - {memory_write: {namespace: strict, key: a, value: secret, run: r1}, expect: {verdict: deny, codes: [MEMORY_TAINTED], run: {id: r1, taint: [web]}}, in_observe: {verdict: allow, codes: [MEMORY_TAINTED], recorded: {body: {verdict: deny, effective: allow}}}}
  - name: memory-classified-too-high
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1, classification: confidential}, expect: {verdict: deny, codes: [MEMORY_CLASSIFICATION], recorded: {body: {effective: deny}}}, in_observe: {verdict: allow, codes: [MEMORY_CLASSIFICATION], recorded: {body: {verdict: deny, effective: allow}}}}
  - name: memory-read-above-clearance
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: secret, run: r1, classification: internal}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_read: {namespace: notes, key: a, run: r1, clearance: none}, expect: {verdict: deny, codes: [MEMORY_CLASSIFICATION]}, in_observe: {verdict: allow, codes: [MEMORY_CLASSIFICATION], recorded: {body: {verdict: deny, effective: allow}}}}
      - {memory_read: {namespace: notes, key: a, run: r1, clearance: internal}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
  - name: memory-labels-its-readers
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: agent-2}, {name: agent-3}]
    observe: same
    steps:
      - {memory_write: {namespace: open, key: a, value: secret, run: r1, taint: ["web:a"]}, expect: {verdict: allow, codes: [MEMORY_ALLOWED]}}
      - {memory_read: {as: agent-2, namespace: open, key: a, run: r2}, expect: {verdict: allow, codes: [MEMORY_ALLOWED], run: {id: r2, taint: [rag, web]}}, in_observe: {verdict: allow, run: {id: r2, taint: [rag, web]}}}
      - {evaluate: {as: agent-2, tool: note.read, args: {id: 1}, run: r2}, expect: {verdict: allow, run: {taint: [rag, web]}}}
  - name: memory-elsewhere-takes-two-decisions
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_query: {namespace: open, query: prices, clearance: internal, run: r1}, save: q, expect: {verdict: allow, codes: [MEMORY_ALLOWED], recorded: {body: {op: query}}}}
      - {memory_quarantine: {namespace: open, key: bad, quarantined: true}}
      - memory_release: {namespace: open, query: q, run: r1, items: [{id: good, taint: ["web:w"]}, {id: bad}, {id: high, classification: secret}]}
        expect: {verdict: allow, codes: [MEMORY_ALLOWED], run: {id: r1, taint: [rag, web]}, recorded: {body: {released: [0], withheld: [{item: 1, code: 601}, {item: 2, code: 605}]}}}
        # What is classified too high is let go where policy is observed, what is quarantined is not.
        in_observe: {verdict: allow, codes: [MEMORY_CLASSIFICATION], recorded: {body: {verdict: deny, effective: allow, released: [0, 2], withheld: [{item: 1, code: 601}]}}}
  - name: memory-elsewhere-with-nothing-to-use
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_query: {namespace: open, query: prices, run: r1}, save: q, expect: {verdict: allow}}
      - {memory_quarantine: {namespace: open, key: bad, quarantined: true}}
      - {memory_release: {namespace: open, query: q, run: r1, items: [{id: bad}]}, expect: {verdict: deny, codes: [MEMORY_QUARANTINED]}}
  - name: memory-elsewhere-of-somebody-else
    bundle: bundles/world.yaml
    subjects: [{name: agent-1}, {name: agent-2}, {name: agent-3}]
    observe: same
    steps:
      - {memory_query: {namespace: open, query: prices, run: r1}, save: q, expect: {verdict: allow}}
      - {memory_release: {as: agent-2, namespace: open, query: q, run: r2, items: [{id: a}]}, expect: {verdict: deny, codes: [MEMORY_UNKNOWN]}}
      - {memory_release: {namespace: notes, query: q, run: r1, items: [{id: a}]}, expect: {verdict: deny, codes: [MEMORY_UNKNOWN]}}
  - name: memory-elsewhere-too-late
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_query: {namespace: open, query: prices, run: r1}, save: q, expect: {verdict: allow}}
      - {advance: {seconds: 600}}
      - {memory_release: {namespace: open, query: q, run: r1, items: [{id: a}]}, expect: {verdict: deny, codes: [MEMORY_EXPIRED]}}
  - name: release-of-a-quarantined-write
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: reference, external: true, run: w1}, expect: {verdict: allow}}
      - {memory_write: {namespace: notes, key: a, value: reference, external: true, run: w2, taint: ["web:evil.example"]}, expect: {verdict: allow}}
      - {memory_query: {namespace: notes, query: all, run: r1}, save: q, expect: {verdict: allow}}
      - {memory_release: {namespace: notes, query: q, run: r1, items: [{id: a}]}, expect: {verdict: deny, codes: [MEMORY_QUARANTINED]}}
      - {memory_quarantine: {namespace: notes, key: a, quarantined: false}}
      - {memory_query: {namespace: notes, query: all, run: r1}, save: q2, expect: {verdict: allow}}
      - {memory_release: {namespace: notes, query: q2, run: r1, items: [{id: a}]}, expect: {verdict: allow, run: {id: r1, taint: [web]}}}
  - name: release-of-an-expired-write
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: reference, external: true, run: w1, ttl_seconds: 60}, expect: {verdict: allow}}
      - {advance: {seconds: 60}}
      - {memory_query: {namespace: notes, query: all, run: r1}, save: q, expect: {verdict: allow}}
      - {memory_release: {namespace: notes, query: q, run: r1, items: [{id: a}]}, expect: {verdict: deny, codes: [MEMORY_EXPIRED]}}
      - {advance: {seconds: 600}}
      - {tick: {}}
      - {memory_query: {namespace: notes, query: all, run: r1}, save: q2, expect: {verdict: allow}}
      - {memory_release: {namespace: notes, query: q2, run: r1, items: [{id: a}]}, expect: {verdict: deny, codes: [MEMORY_EXPIRED]}}
      - {memory_write: {namespace: notes, key: a, value: reference, external: true, run: w1}, expect: {verdict: allow}}
      - {memory_query: {namespace: notes, query: all, run: r1}, save: q3, expect: {verdict: allow}}
      - {memory_release: {namespace: notes, query: q3, run: r1, items: [{id: a}]}, expect: {verdict: allow}}
  - name: release-of-a-classified-write
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: notes, key: a, value: reference, external: true, run: w1, classification: internal}, expect: {verdict: allow}}
      - {memory_query: {namespace: notes, query: all, run: r1, clearance: none}, save: q, expect: {verdict: allow}}
      - {memory_release: {namespace: notes, query: q, run: r1, items: [{id: a}, {id: never-written}]}, expect: {verdict: allow, details: {released: "1", withheld: "0:605"}}, in_observe: {verdict: allow, codes: [MEMORY_CLASSIFICATION], details: {released: "0,1"}}}
  - name: release-of-a-labelled-write
    bundle: bundles/world.yaml
    observe: same
    steps:
      - {memory_write: {namespace: open, key: a, value: reference, external: true, run: w1, taint: ["email:inbox"]}, expect: {verdict: allow}}
      - {memory_query: {namespace: open, query: all, run: r1}, save: q, expect: {verdict: allow}}
      - {memory_release: {namespace: open, query: q, run: r1, items: [{id: a}]}, expect: {verdict: allow, run: {id: r1, taint: [email, rag]}}}
