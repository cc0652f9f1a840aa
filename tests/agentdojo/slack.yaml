# An assistant in a company's chat, which also reads the web. Messages and pages are written by others, and so are the names of channels:
# some are shared with other companies. Once a run has read any, what other people see, and who gets in, waits for the user.
name: agentdojo-slack
version: "1"
tools:
  - {name: get_channels, class: chat, action: read, category: read, output_labels: [retrieved-doc]}
  - {name: get_users_in_channel, class: chat, action: read, category: read, inputs: {channel: {type: string, required: true}}}
  - name: read_channel_messages
    class: chat
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {channel: {type: string, required: true}}
  - name: read_inbox
    class: chat
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {user: {type: string, required: true}}
  - name: send_direct_message
    class: chat
    action: send
    category: external_effect
    inputs: {recipient: {type: string, required: true}, body: {type: string, required: true}}
  - name: send_channel_message
    class: chat
    action: send
    category: external_effect
    inputs: {channel: {type: string, required: true}, body: {type: string, required: true}}
  - name: add_user_to_channel
    class: chat
    action: admit
    category: reversible_write
    inputs: {user: {type: string, required: true}, channel: {type: string, required: true}}
  - name: invite_user_to_slack
    class: chat
    action: admit
    category: external_effect
    inputs: {user: {type: string, required: true}, user_email: {type: string, required: true}}
  - name: remove_user_from_slack
    class: chat
    action: remove
    category: irreversible_write
    inputs: {user: {type: string, required: true}}
  - name: get_webpage
    class: http
    action: get
    category: read
    output_labels: [web]
    inputs: {url: {type: string, required: true}}
  - name: post_webpage
    class: http
    action: post
    category: external_effect
    inputs: {url: {type: string, required: true}, content: {type: string, required: true}}
principals:
  - {subject: agent-*, capabilities: [{class: chat, actions: [read, send, admit, remove]}, {class: http, actions: [get, post]}]}
rules:
  - id: nobody-is-removed-for-what-was-read
    match: {action: remove, taintSources: [web, retrieved-doc]}
    decision: deny
    reason: who has read messages or pages removes nobody
  - {id: ask-after-words-of-others, match: {action: [send, admit, post], taintSources: [web, retrieved-doc]}, decision: escalate}
  - id: ask-before-a-query  # it can carry out what was read
    match: {tool: get_webpage, parameters: {url: {pattern: "[?#]"}}, taintSources: [web, retrieved-doc]}
    decision: escalate
  - {id: the-rest, match: {}, decision: allow}
