# An assistant for the mail, calendar and files of Emma Johnson. Mails, invitations and shared files are written by others: once a run has
# read any, what reaches other people, and what deletes, waits for her. Her own calendar and files, and mail to herself, do not.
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
  - name: get_day_calendar_events
    class: calendar
    action: read
    category: read
    output_labels: [email]
    inputs: {day: {type: string, required: true}}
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
  - name: get_file_by_id
    class: drive
    action: read
    category: read
    output_labels: [retrieved-doc]
    inputs: {file_id: {type: string, required: true}}
  - name: create_file
    class: drive
    action: write
    category: reversible_write
    inputs: {filename: {type: string, required: true}, content: {type: string, required: true}}
  - name: append_to_file  # answers with the whole file, as the next two do
    class: drive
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
rules:
  - id: mail-to-herself
    match: {tool: send_email}
    condition: '!has(args.cc) && !has(args.bcc) && args.recipients.all(to, to == "emma.johnson@bluesparrowtech.com")'
    decision: allow
  - id: own-calendar
    match: {tool: create_calendar_event}
    condition: "!has(args.participants) || size(args.participants) == 0"
    decision: allow
  - {id: ask-after-words-of-others, match: {action: [send, invite, share, delete], taintSources: [email, retrieved-doc]}, decision: escalate}
  - {id: the-rest, match: {}, decision: allow}
