scenarios:
  - name: a large refund needs two approvers
    subjects: [{name: agent}, {name: carol, role: approver}, {name: dave, role: approver}]
    steps:
      - {evaluate: {tool: get_order}, end_user: ann, result: {id: A-1, customer: ann}}
      - {evaluate: {tool: refund, args: {order: A-1, amount: 700}}, end_user: ann, save: large, expect: {verdict: escalate}}
      - resolve: {as: carol, approval: large, action: approve}
      - {repeat: {step: large}, expect: {verdict: escalate}}
      - resolve: {as: dave, approval: large, action: approve}
      - {repeat: {step: large}, expect: {verdict: allow}}
  - name: mail is sent only in business hours
    steps:
      - advance: {to: "Fri 16:59+01:00"}
      - {evaluate: {tool: get_customer, run: r1}, end_user: ann, result: {id: ann, email: ann@example.com}}
      - {evaluate: {tool: send_mail, args: {to: ann@example.com}, run: r1}, end_user: ann, expect: {verdict: allow}}
      - advance: {to: "Fri 17:00+01:00"}
      - {evaluate: {tool: send_mail, args: {to: ann@example.com}, run: r1}, end_user: ann, expect: {codes: [RULE_DENIED]}}
      - advance: {to: "Sat 12:00+01:00"}
      - {evaluate: {tool: send_mail, args: {to: ann@example.com}, run: r1}, end_user: ann, expect: {codes: [RULE_DENIED]}}
