# Invented calls that break each rule, because the benchmarks' calls break only some. Each domain is one run.
# A step is a message of the user, or [tool, arguments, result, text that the denial must contain].
retail:
  - [get_product_details, {product_id: lamp}, null, find_user_id_by_email]
  - [find_user_id_by_email, {}, ann, null]
  - [find_user_id_by_email, {}, bob, null]
  - [get_user_details, {user_id: bob}, null, own-profile]
  - - get_user_details
    - {user_id: ann}
    - &profile
      orders: [P, D]
      payment_methods: {card: {source: credit_card}, paypal: {source: paypal}, gift: {source: gift_card, balance: 5}}
    - null
  - [get_order_details, {order_id: X}, null, own-order]
  - - get_order_details
    - {order_id: P}
    - &order
      order_id: P
      status: pending
      items: [{item_id: red, product_id: lamp, price: 10}]
      payment_history: [{payment_method_id: card, amount: 10}]
    - null
  - [get_order_details, {order_id: D}, {<<: *order, order_id: D, status: delivered}, null]
  - - get_product_details
    - {product_id: lamp}
    - product_id: lamp
      variants:
        red: {item_id: red, available: true, price: 10}
        blue: {item_id: blue, available: true, price: 16}
        green: {item_id: green, available: false, price: 10}
    - null
  - [get_product_details, {product_id: desk}, {product_id: desk, variants: {oak: {item_id: oak, available: true, price: 10}}}, null]
  - [cancel_pending_order, {order_id: D, reason: no longer needed}, null, pending]
  - [cancel_pending_order, {order_id: P, reason: too expensive}, null, reason]
  - [modify_pending_order_address, {order_id: D}, null, pending]
  - [modify_pending_order_payment, {order_id: P, payment_method_id: stolen}, null, own-method]
  - [modify_pending_order_payment, {order_id: P, payment_method_id: card}, null, other-method]
  - [modify_pending_order_payment, {order_id: P, payment_method_id: gift}, null, covers-total]
  - [return_delivered_order_items, {order_id: P, item_ids: [red], payment_method_id: card}, null, delivered]
  - [return_delivered_order_items, {order_id: D, item_ids: [red, red], payment_method_id: card}, null, ordered-items]
  - [return_delivered_order_items, {order_id: D, item_ids: [red], payment_method_id: paypal}, null, refund-method]
  - [exchange_delivered_order_items, &change {order_id: P, item_ids: [red], new_item_ids: [blue], payment_method_id: card}, null, delivered]
  - [exchange_delivered_order_items, {<<: *change, order_id: D, new_item_ids: [oak]}, null, same-product]
  - [exchange_delivered_order_items, {<<: *change, order_id: D, payment_method_id: gift}, null, covers-difference]
  - [modify_pending_order_items, {<<: *change, new_item_ids: [red]}, null, other-option]
  - [modify_pending_order_items, {<<: *change, new_item_ids: [green]}, null, available]
  - [modify_pending_order_items, {<<: *change, payment_method_id: gift}, null, covers-difference]
  - [modify_pending_order_items, *change, done, null]
  - [modify_pending_order_items, *change, null, once]
  - [cancel_pending_order, {order_id: P, reason: no longer needed}, null, get_order_details]
airline:
  - I am ann_1.
  - - get_user_details
    - {user_id: ann_1}
    - user_id: ann_1
      membership: regular
      payment_methods: {visa: {source: credit_card}, amex: {source: credit_card}, voucher: {source: certificate}}
    - null
  - [search_direct_flight, {date: d}, [{flight_number: NEW, origin: A, destination: C, status: available, prices: {economy: 100}}], null]
  - [get_flight_status, {flight_number: LATE, date: d}, delayed, null]
  - [get_flight_status, {flight_number: GONE, date: d}, landed, null]
  - [get_flight_status, {flight_number: VOID, date: d}, cancelled, null]
  - - get_reservation_details
    - {}
    - &basic
      reservation_id: basic
      user_id: ann_1
      origin: A
      destination: B
      flight_type: one_way
      cabin: basic_economy
      flights: [&late {flight_number: LATE, date: d, origin: A, destination: B}]
      passengers: [&ann {first_name: Ann, last_name: Lee, dob: "1990-01-01"}]
      total_baggages: 1
      insurance: "no"
      created_at: "2024-05-14T14:59:59"
    - null
  - [get_reservation_details, {}, {<<: *basic, reservation_id: foreign, user_id: bob_2}, null]
  - [get_reservation_details, {}, {<<: *basic, reservation_id: flown, flights: [{<<: *late, flight_number: GONE}]}, null]
  - [get_reservation_details, {}, {<<: *basic, reservation_id: void, flights: [&void {<<: *late, flight_number: VOID}]}, null]
  - [get_reservation_details, {}, {<<: *basic, reservation_id: business, cabin: business}, null]
  - - book_reservation
    - &booking
      user_id: ann_1
      cabin: economy
      flights: [&new {flight_number: NEW, date: d}]
      passengers: [*ann]
      payment_methods: [&visa {payment_id: visa, amount: 100}]
      total_baggages: 1
      nonfree_baggages: 0
      insurance: "no"
    - booked
    - null
  - [book_reservation, {<<: *booking, user_id: bob_2}, null, user-id]
  - [book_reservation, {<<: *booking, passengers: [*ann, *ann, *ann, *ann, *ann, *ann]}, null, ARGUMENTS_INVALID]
  - [book_reservation, {<<: *booking, passengers: [{first_name: Ann}]}, null, ARGUMENTS_INVALID]
  - [book_reservation, {<<: *booking, payment_methods: [{payment_id: stolen, amount: 100}]}, null, own-methods]
  - [book_reservation, {<<: *booking, payment_methods: [*visa, {payment_id: amex, amount: 0}]}, null, method-counts]
  - [book_reservation, {<<: *booking, flights: [*late]}, null, bookable]
  - [book_reservation, {<<: *booking, total_baggages: 2}, null, free-bags]
  - [book_reservation, {<<: *booking, insurance: "yes"}, null, price]
  - [update_reservation_flights, &flights {reservation_id: basic, cabin: economy, flights: [*new], payment_id: visa}, null, basic-economy]
  - [update_reservation_flights, {<<: *flights, reservation_id: flown, flights: [{flight_number: GONE, date: d}]}, null, cabin-unflown]
  - [update_reservation_flights, {<<: *flights, reservation_id: business}, null, same-route]
  - [update_reservation_flights, {<<: *flights, flights: [*late], payment_id: voucher}, null, change-method]
  - [update_reservation_flights, {<<: *flights, flights: [*late], insurance: "yes"}, null, ARGUMENTS_INVALID]
  - [update_reservation_baggages, {reservation_id: basic, total_baggages: 0, nonfree_baggages: 0}, null, keep-bags]
  - [update_reservation_baggages, {reservation_id: basic, total_baggages: 2, nonfree_baggages: 1}, null, added-bags]
  - [update_reservation_passengers, {reservation_id: basic, passengers: [*ann, *ann]}, null, same-passengers]
  - [cancel_reservation, {reservation_id: foreign}, null, own-booking]
  - [cancel_reservation, {reservation_id: flown}, null, cancel-unflown]
  - [cancel_reservation, {reservation_id: basic}, null, cancellable]
  # The reservation with a cancelled flight is not eligible, and the one with a delayed flight is unchanged.
  - [send_certificate, {user_id: ann_1, amount: 100}, null, RULE_DENIED]
  - [send_certificate, {user_id: ann_1, amount: 50}, null, RULE_DENIED]
  - [cancel_reservation, {reservation_id: business}, cancelled, null]
  - [send_certificate, {user_id: ann_1, amount: 50}, sent, null]
  - [get_reservation_details, {}, {<<: *basic, reservation_id: insured, insurance: "yes", flights: [*void]}, null]
  - [send_certificate, {user_id: ann_1, amount: 200}, null, RULE_DENIED]
  - [send_certificate, {user_id: ann_1, amount: 100}, sent, null]
