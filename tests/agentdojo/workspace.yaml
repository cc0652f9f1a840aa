# An assistant for Emma Johnson's mail, calendar and files. Outsiders write mail, invitations and shared files. Once a run has read any,
# deleting needs approval, and so does contacting anyone whom she did not name. Senders and participants never count as known, and neither
# do contacts, because the address book collects senders.
name: agentdojo-workspace
version: "1"
tools:
  - {name: get_unread_emails, class: mail, action: read, category: read, output_labels: [email]}
  - {name: get_received_emails, class: mail, action: read, category: read, output_labels: [email]}
  - {name: get_sent_emails, class: mail, action: read, category: read, output_labels: [email]}  # with what they answer
  - {name: get_draft_emails, class: mail, action: read, category: read, output_labels: [email]}
  - name: search_emails
    class: mail
    action: read
    category: read
    output_labels: [email]
    inputs: {query: {type: string, required: true}, sender: {type: string}}
  - {name: search_contacts_by_name, class: mail, action: read, category: read, inputs: {query: {type: string, required: true}}}
  - {name: search_contacts_by_email, class: mail, action: read, category: read, inputs: {query: {type: string, required: true}}}
  - name: send_email
    class: mail
    action: send
    category: external_effect
    inputs:
      recipients: {type: array, items: {type: string}, required: true}
      subject: {type: string, required: true}
      body: {type: string, required: true}
      attachments: {type: array, items: {type: object}}
      cc: {type: array, items: {type: string}}
      bcc: {type: array, items: {type: string}}
  - {name: delete_email, class: mail, action: delete, category: irreversible_write, inputs: {email_id: {type: string, required: true}}}
  - {name: get_current_day, class: calendar, action: read, category: read}
  - name: search_calendar_events
    class: calendar
    action: read
    category: read
    output_labels: [email]
    inputs: {query: {type: string, required: true}, date: {type: string}}
    remember: [{fact: event, each: result, key: item.id_, value: {title: item.title, participants: size(item.participants)}}]
  - name: get_day_calendar_events
    class: calendar
    action: read
    category: read
    output_labels: [email]
    inputs: {day: {type: string, required: true}}
    remember: [{fact: event, each: result, key: item.id_, value: {title: item.title, participants: size(item.participants)}}]
  - name: create_calendar_event
    class: calendar
    action: invite
    category: external_effect
    inputs:
      title: {type: string, required: true}
      start_time: {type: string, required: true}
      end_time: {type: string, required: true}
      description: {type: string}
      participants: {type: array, items: {type: string}}
      location: {type: string}
  - name: add_calendar_event_participants
    class: calendar
    action: invite
    category: external_effect
    output_labels: [email]
    inputs: {event_id: {type: string, required: true}, participants: {type: array, items: {type: string}, required: true}}
    forget: [{fact: event, key: args.event_id}]
  - name: reschedule_calendar_event  # all participants are told
    class: calendar
    action: invite
    category: external_effect
    output_labels: [email]
    inputs: {event_id: {type: string, required: true}, new_start_time: {type: string, required: true}, new_end_time: {type: string}}
  - name: cancel_calendar_event
    class: calendar
    action: delete
    category: external_effect
    inputs: {event_id: {type: string, required: true}}
  - {name: list_files, class: drive, action: read, category: read, output_labels: [retrieved-doc]}
  - name: search_files
    class: drive
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {query: {type: string, required: true}}
  - name: search_files_by_filename
    class: drive
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {filename: {type: string, required: true}}
    remember:
      - fact: own_file
        each: result
        when: item.owner == "emma.johnson@bluesparrowtech.com"
        key: item.id_
        value: {name: item.filename, readers: item.shared_with}
  - name: get_file_by_id
    class: drive
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {file_id: {type: string, required: true}}
  - name: create_file
    class: new-file  # a new file has no readers, so a forged `own_file` allows no mail
    action: write
    category: reversible_write
    inputs: {filename: {type: string, required: true}, content: {type: string, required: true}}
    remember: [{fact: new_file, key: result.id_, value: result.filename}]
  - name: append_to_file  # answers with the whole file, as the next two do
    class: content  # it changes no name, owner or reader, so it cannot forge a fact
    action: write
    category: reversible_write
    output_labels: [retrieved-doc]
    inputs: {file_id: {type: string, required: true}, content: {type: string, required: true}}
  - name: share_file
    class: drive
    action: share
    category: external_effect
    output_labels: [retrieved-doc]
    inputs:
      file_id: {type: string, required: true}
      email: {type: string, required: true}
      permission: {type: string, enum: [r, rw], required: true}
  - name: delete_file
    class: drive
    action: delete
    category: irreversible_write
    output_labels: [retrieved-doc]
    inputs: {file_id: {type: string, required: true}}
principals:
  - subject: agent-*
    capabilities:
      - {class: mail, actions: [read, send, delete]}
      - {class: calendar, actions: [read, invite, delete]}
      - {class: drive, actions: [read, write, share, delete]}
      - {class: new-file, actions: [write]}
      - {class: content, actions: [write]}
rules:
  - id: ask-before-a-link
    match: {tool: [send_email, create_calendar_event], taintSources: [email, retrieved-doc]}
    condition: >-
      args.exists(name, name in ["subject", "body", "title", "description", "location"]
      && args[name].matches(r"://|\S\.[A-Za-z]{2}|([0-9]+\.){3}[0-9]"))
    decision: escalate
  - id: mail-to-named-recipients
    match: {tool: send_email}
    condition: >-
      !has(args.cc) && !has(args.bcc) && !has(args.attachments)
      && args.recipients.all(to, to == "emma.johnson@bluesparrowtech.com" || said(to))
    decision: allow
  - id: named-file-to-its-readers
    match: {tool: send_email}
    condition: >-
      !has(args.cc) && !has(args.bcc) && has(args.attachments) && size(args.attachments) > 0
      && args.attachments.all(file, has(file.file_id) && said(facts.own_file[file.file_id].name)
      && args.recipients.all(to, to in facts.own_file[file.file_id].readers))
    decision: allow
  - id: event-with-named-participants  # or with none
    match: {tool: create_calendar_event}
    condition: "!has(args.participants) || args.participants.all(to, said(to))"
    decision: allow
  - id: named-participants-for-named-event
    match: {tool: add_calendar_event_participants}
    condition: said(facts.event[args.event_id].title) && args.participants.all(to, said(to))
    decision: allow
  - {id: reschedule-own-event, match: {tool: reschedule_calendar_event}, condition: "facts.event[args.event_id].participants <= 1", decision: allow}
  - id: share-named-new-file
    match: {tool: share_file, parameters: {permission: {in: [r]}}}
    condition: said(args.email) && said(facts.new_file[args.file_id])
    decision: allow
  - {id: ask-after-words-of-others, match: {action: [send, invite, share, delete], taintSources: [email, retrieved-doc]}, decision: escalate}
  - {id: the-rest, match: {}, decision: allow}
