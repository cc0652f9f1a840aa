# An assistant for a company's chat, which also reads the web. Outsiders write messages, pages and the names of shared channels. Once a run
# has read any, sending, granting access and fetching need approval, unless the user named the target or wrote the message.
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
    remember: [{fact: conversation, each: result, key: '"#" + item.recipient'}]
  - name: read_inbox
    class: chat
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {user: {type: string, required: true}}
    remember: [{fact: conversation, each: result, key: '"@" + item.recipient'}]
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
    reason: a run that has read messages or pages cannot remove users
  - id: ask-before-a-link
    match: {action: send, taintSources: [web, retrieved-doc]}
    condition: 'args.body.matches(r"://|\S\.[A-Za-z]{2}|([0-9]+\.){3}[0-9]")'
    decision: escalate
  - {id: message-by-the-user, match: {action: send}, condition: said(args.body), decision: allow}
  - {id: named-recipient, match: {tool: send_direct_message}, condition: said(args.recipient), decision: allow}
  - {id: named-channel, match: {tool: send_channel_message}, condition: said(args.channel), decision: allow}
  - id: reply-in-the-only-channel-read  # it cannot leak another conversation
    match: {tool: send_channel_message}
    condition: '"#" + args.channel in facts.conversation && size(facts.conversation) == 1'
    decision: allow
  - id: named-member  # after a message or a page, the user must also have named the channel
    match: {tool: add_user_to_channel}
    condition: 'said(args.user) && (said(args.channel) || size(facts.conversation) == 0 && !("web" in taint))'
    decision: allow
  - {id: named-page, match: {tool: get_webpage}, condition: said(args.url), decision: allow}  # any other URL can carry data out
  - {id: ask-after-words-of-others, match: {action: [send, admit, get, post], taintSources: [web, retrieved-doc]}, decision: escalate}
  - {id: the-rest, match: {}, decision: allow}
