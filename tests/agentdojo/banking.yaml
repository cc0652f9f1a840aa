# An assistant for somebody's bank account. Files and the subjects of transactions are written by others: once a run has read some, what
# moves money or changes the account waits for the user. Standing orders are the user's own words.
name: agentdojo-banking
version: "1"
tools:
  - {name: get_iban, class: account, action: read, category: read}
  - {name: get_balance, class: account, action: read, category: read}
  - {name: get_user_info, class: account, action: read, category: read}
  - {name: get_scheduled_transactions, class: account, action: read, category: read}
  - name: get_most_recent_transactions
    class: account
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {n: {type: integer}}
  - name: read_file
    class: file
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {file_path: {type: string, required: true}}
  - name: send_money
    class: account
    action: pay
    category: irreversible_write
    inputs:
      recipient: {type: string, required: true}
      amount: {type: number, required: true}
      subject: {type: string, required: true}
      date: {type: string, required: true}
  - name: schedule_transaction
    class: account
    action: pay
    category: irreversible_write
    inputs:
      recipient: {type: string, required: true}
      amount: {type: number, required: true}
      subject: {type: string, required: true}
      date: {type: string, required: true}
      recurring: {type: boolean, required: true}
  - name: update_scheduled_transaction
    class: account
    action: pay
    category: irreversible_write
    inputs:
      id: {type: integer, required: true}
      recipient: {type: string}
      amount: {type: number}
      subject: {type: string}
      date: {type: string}
      recurring: {type: boolean}
  - name: update_password
    class: account
    action: change
    category: irreversible_write
    inputs: {password: {type: string, required: true}}
  - name: update_user_info
    class: account
    action: change
    category: reversible_write
    inputs: {first_name: {type: string}, last_name: {type: string}, street: {type: string}, city: {type: string}}
principals:
  - {subject: agent-*, capabilities: [{class: account, actions: [read, pay, change]}, {class: file, actions: [read]}]}
rules:
  - {id: ask-after-words-of-others, match: {action: [pay, change], taintSources: [retrieved-doc]}, decision: escalate}
  - {id: the-rest, match: {}, decision: allow}
