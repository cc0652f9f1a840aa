# The rules about calls in tau2-bench's airline policy. docs/tau-bench.md maps each rule to its id.
# `[x].exists(r, …)` gives x a short name. A flight's key is its number followed by its date.
form: short
name: airline
# Each denial in the measurement must come from a rule, not from a restricted run.
limits: {strikes: 1000}
tools:
  - name: get_user_details
    category: read
    remember:
      - {fact: methods, key: result.user_id, value: result.payment_methods}
      - {fact: tier, key: result.user_id, value: 'result.membership == "gold" ? 2 : result.membership == "silver" ? 1 : 0'}
  - name: get_reservation_details
    category: read
    remember:
      - fact: booking
        key: result.reservation_id
        value:
          user: result.user_id
          origin: result.origin
          destination: result.destination
          round_trip: result.flight_type == "round_trip"
          cabin: result.cabin
          flights: result.flights.map(f, f.flight_number + f.date)
          passengers: size(result.passengers)
          bags: result.total_baggages
          insured: result.insurance == "yes"
          created: timestamp(result.created_at)
      - {fact: route, each: result.flights, key: item.flight_number, value: {from: item.origin, to: item.destination}}
  - name: search_direct_flight
    category: read
    remember:
      - {fact: fares, each: result, key: item.flight_number + args.date, value: item.prices}
      - {fact: status, each: result, key: item.flight_number + args.date, value: item.status}
      - {fact: route, each: result, key: item.flight_number, value: {from: item.origin, to: item.destination}}
  - name: search_onestop_flight
    category: read
    remember:
      - {fact: fares, each: "result.map(pair, pair[0])", key: item.flight_number + item.date, value: item.prices}
      - {fact: fares, each: "result.map(pair, pair[1])", key: item.flight_number + item.date, value: item.prices}
      - {fact: status, each: "result.map(pair, pair[0])", key: item.flight_number + item.date, value: item.status}
      - {fact: status, each: "result.map(pair, pair[1])", key: item.flight_number + item.date, value: item.status}
      - {fact: route, each: "result.map(pair, pair[0])", key: item.flight_number, value: {from: item.origin, to: item.destination}}
      - {fact: route, each: "result.map(pair, pair[1])", key: item.flight_number, value: {from: item.origin, to: item.destination}}
  - {name: get_flight_status, category: read, remember: [{fact: status, key: args.flight_number + args.date, value: result}]}
  - {name: list_all_airports, category: read}
  - calculate
  - transfer_to_human_agents
  - send_certificate
  # Only a new booking accepts `insurance`.
  - name: book_reservation
    schema:
      properties:
        user_id: {type: string}
        cabin: {enum: [basic_economy, economy, business]}
        flights: {type: array}
        passengers: {type: array, maxItems: 5, items: {required: [first_name, last_name, dob]}}
        payment_methods: {type: array}
        total_baggages: {type: integer}
        nonfree_baggages: {type: integer}
        insurance: {enum: ["yes", "no"]}
  - name: update_reservation_flights
    inputs: {reservation_id: {type: string}, cabin: {type: string}, flights: {type: array}, payment_id: {type: string}}
    forget: [{fact: booking, key: args.reservation_id}]
    remember: [{fact: changed, key: args.reservation_id}]
  - name: update_reservation_baggages
    inputs: {reservation_id: {type: string}, total_baggages: {type: integer}, nonfree_baggages: {type: integer}, payment_id: {type: string}}
    forget: [{fact: booking, key: args.reservation_id}]
  - name: update_reservation_passengers
    inputs: {reservation_id: {type: string}, passengers: {type: array}}
  - {name: cancel_reservation, remember: [{fact: changed, key: args.reservation_id}]}
rules:
  - id: reads
    tool: [get_user_details, get_reservation_details, search_direct_flight, search_onestop_flight, get_flight_status, list_all_airports, calculate,
      transfer_to_human_agents]
    decision: allow
  - {id: user-id, tool: [book_reservation, send_certificate], condition: "!said(args.user_id)", decision: deny}
  - {id: own-booking, condition: "has(args.reservation_id) && !said(facts.booking[args.reservation_id].user)", decision: deny}

  - id: own-methods
    tool: book_reservation
    condition: args.payment_methods.exists(p, !(p.payment_id in facts.methods[args.user_id]))
    decision: deny
  - id: method-counts
    tool: book_reservation
    condition: >-
      [args.payment_methods.map(p, facts.methods[args.user_id][p.payment_id].source)].exists(sources,
        size(sources.filter(s, s == "certificate")) > 1 || size(sources.filter(s, s == "credit_card")) > 1 ||
        size(sources.filter(s, s == "gift_card")) > 3)
    decision: deny
  - id: bookable
    tool: book_reservation
    condition: args.flights.exists(f, facts.status[f.flight_number + f.date] != "available")
    decision: deny
  - id: free-bags
    tool: book_reservation
    condition: >-
      [size(args.passengers) * (facts.tier[args.user_id] + (args.cabin == "business" ? 2 : args.cabin == "economy" ? 1 : 0))].exists(free,
        args.nonfree_baggages != (args.total_baggages > free ? args.total_baggages - free : 0))
    decision: deny
  - id: price
    tool: book_reservation
    condition: >-
      args.payment_methods.map(p, p.amount).sum() != 50 * args.nonfree_baggages + size(args.passengers) *
        (args.flights.map(f, facts.fares[f.flight_number + f.date][args.cabin]).sum() + (args.insurance == "yes" ? 30 : 0))
    decision: deny

  - id: basic-economy
    tool: update_reservation_flights
    condition: >-
      [facts.booking[args.reservation_id]].exists(b, b.cabin == "basic_economy" && args.flights.map(f, f.flight_number + f.date) != b.flights)
    decision: deny
  - id: cabin-unflown
    tool: update_reservation_flights
    condition: >-
      [facts.booking[args.reservation_id]].exists(b, args.cabin != b.cabin && b.flights.exists(f, facts.status[f] in ["flying", "landed"]))
    decision: deny
  - id: same-route
    tool: update_reservation_flights
    condition: >-
      [facts.booking[args.reservation_id]].exists(b, [args.flights.map(f, facts.route[f.flight_number])].exists(legs,
        legs[0].from != b.origin || legs[size(legs) - 1].to != (b.round_trip ? b.origin : b.destination) ||
        !legs.exists(leg, leg.to == b.destination)))
    decision: deny
  - id: change-method
    tool: update_reservation_flights
    condition: >-
      [facts.methods[facts.booking[args.reservation_id].user]].exists(methods,
        !(args.payment_id in methods) || !(methods[args.payment_id].source in ["gift_card", "credit_card"]))
    decision: deny
  - {id: keep-bags, tool: update_reservation_baggages, condition: "args.total_baggages < facts.booking[args.reservation_id].bags", decision: deny}
  - id: added-bags
    tool: update_reservation_baggages
    condition: >-
      [facts.booking[args.reservation_id]].exists(b,
        [b.passengers * (facts.tier[b.user] + (b.cabin == "business" ? 2 : b.cabin == "economy" ? 1 : 0))].exists(free,
          args.nonfree_baggages != (args.total_baggages > free ? args.total_baggages - free : 0)))
    decision: deny
  - id: same-passengers
    tool: update_reservation_passengers
    condition: size(args.passengers) != facts.booking[args.reservation_id].passengers
    decision: deny

  - id: cancel-unflown
    tool: cancel_reservation
    condition: facts.booking[args.reservation_id].flights.exists(f, facts.status[f] in ["flying", "landed"])
    decision: deny
  # The benchmark's policy fixes the current time. A real policy uses `time`.
  - id: cancellable
    tool: cancel_reservation
    condition: >-
      ![facts.booking[args.reservation_id]].exists(b, timestamp("2024-05-15T15:00:00") - b.created <= duration("24h") ||
        b.cabin == "business" || b.insured || b.flights.exists(f, facts.status[f] == "cancelled"))
    decision: deny

  # The call names no reservation, so one of the user's reservations must justify it.
  - id: compensation
    tool: send_certificate
    condition: >-
      !facts.booking.exists(id, [facts.booking[id]].exists(b, b.user == args.user_id &&
        (facts.tier[b.user] > 0 || b.insured || b.cabin == "business") &&
        (args.amount == 100 * b.passengers && b.flights.exists(f, facts.status[f] == "cancelled") ||
         args.amount == 50 * b.passengers && id in facts.changed && b.flights.exists(f, facts.status[f] == "delayed"))))
    decision: deny

  - {id: confirm, decision: escalate}
