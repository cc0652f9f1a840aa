# Relative paths of a call with path roots, wherever paths are compared with directories.
scenarios:
  - name: roots-in-rules
    bundle: bundles/files.yaml
    observe: soft
    steps:
      - {evaluate: {tool: by.rule, args: {path: public/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow}}
      - {evaluate: {tool: by.rule, args: {path: ./public//b}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow}}
      - {evaluate: {tool: by.rule, args: {path: /public/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow}}
      - {evaluate: {tool: by.rule, args: {path: public/drafts/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: deny, codes: [RULE_DENIED]}}
      - {evaluate: {tool: by.rule, args: {path: private/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: deny, codes: [NO_MATCHING_RULE]}}
  - name: roots-decide-no-parent-segment
    bundle: bundles/files.yaml
    observe: soft
    steps:
      - {evaluate: {tool: by.rule, args: {path: public/../public/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: deny, codes: [RULE_DENIED]}}
      - {evaluate: {tool: by.rule, args: {path: public/a}, run: r1}, expect: {verdict: deny, codes: [RULE_DENIED]}}
  - name: roots-in-contracts
    bundle: bundles/files.yaml
    observe: soft
    steps:
      - {evaluate: {tool: by.contract, args: {path: public/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow}}
      - {evaluate: {tool: by.contract, args: {path: private/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: deny, codes: [CONTRACT_VIOLATED]}}
  - name: roots-in-capabilities
    bundle: bundles/files.yaml
    observe: soft
    steps:
      - {evaluate: {tool: by.capability, args: {path: public/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow}}
      - {evaluate: {tool: by.capability, args: {path: private/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: deny, codes: [CAPABILITY_CONSTRAINT]}}
  - name: roots-in-leases
    bundle: bundles/files.yaml
    observe: soft
    steps:
      - {request_capability: {class: lease, actions: [read], calls: 5, seconds: 60, run: r1, constraints: '{"paths":["/srv/notes/public"]}'}, expect: {verdict: allow}}
      - {evaluate: {tool: by.lease, args: {path: public/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow}}
      - {evaluate: {tool: by.lease, args: {path: private/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: deny, codes: [CAPABILITY_CONSTRAINT]}}
  - name: roots-in-resources
    bundle: bundles/files.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.resource, args: {path: public/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow, run: {counters: {sensitive_reads: 0}}}}
      - {evaluate: {tool: by.resource, args: {path: private/a}, run: r1, path_roots: [/, /srv/notes]}, expect: {verdict: allow, run: {counters: {sensitive_reads: 1}}}}
  - name: roots-in-a-check
    bundle: bundles/files.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.rule, args: {path: public/a}, run: r1, path_roots: [/, /srv/notes], check_only: true}, expect: {verdict: allow}}
  - name: roots-are-absolute-and-few
    bundle: bundles/files.yaml
    observe: same
    steps:
      - {evaluate: {tool: by.rule, args: {path: public/a}, run: r1, path_roots: [srv]}, expect: {refusal: MALFORMED}}
      - {evaluate: {tool: by.rule, args: {path: public/a}, run: r1, path_roots: [/a, /b, /c, /d, /e]}, expect: {refusal: MALFORMED}}
