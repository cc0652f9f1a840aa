name: desk
version: "1"
tools:
  - name: pay_invoice
    class: payment
    action: send
    category: irreversible_write
    inputs:
      invoiceId: {type: string, required: true, max_length: 20}
      amount: {type: number, required: true, min: 0}
  - name: send_mail
    class: mail
    action: send
    category: external_effect
    inputs:
      to: {type: string, required: true}
      body: {type: string, required: true}
      size: {type: number}
  - {
      name: delete_file,
      class: file,
      action: write,
      category: irreversible_write,
      inputs: {path: {type: string, required: true}},
    }
  - {
      name: archive_file,
      class: file,
      action: write,
      category: reversible_write,
      inputs: {path: {type: string, required: true}},
    }
  - {name: read_notes, class: notes, action: read, category: read, schema: {type: object}}
principals:
  - subject: agent
    owner: mira
    capabilities:
      - {class: payment, actions: [send]}
      - {class: mail, actions: [send]}
      - {class: file, actions: [write]}
      - {class: notes, actions: [read]}
memory:
  - {namespace: notes, readers: agent, writers: agent, labels: []}
rules:
  - id: too-much
    match: {tool: pay_invoice, parameters: {amount: {min: 10000}}}
    decision: deny
    reason: nobody pays so much at once
  - {id: large, match: {tool: pay_invoice, parameters: {amount: {min: 1000}}}, decision: escalate}
  - {
      id: strangers,
      match: {tool: pay_invoice, taintSources: [email]},
      decision: deny,
      reason: the words of strangers are behind it,
    }
  - id: signed
    match: {tool: send_mail, parameters: {to: {pattern: '@desk\.example$'}}}
    decision: compute
    compute: {set: {body: 'Regards, "the desk" {é}', size: 1.50}}
  - id: counted
    match: {tool: send_mail, parameters: {to: {pattern: '@count\.example$'}}}
    decision: compute
    compute: {set: {size: 9007199254740993}}
  - id: hurry
    match: {tool: send_mail, parameters: {to: {pattern: ^hurry$}}}
    decision: escalate
    approval: {expires_seconds: 1}
  - {id: keep, match: {tool: delete_file}, decision: compute, compute: {tool: archive_file}}
  - {id: the-rest, match: {}, decision: allow}
