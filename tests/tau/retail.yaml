# The rules about calls in tau2-bench's retail policy. docs/tau-bench.md maps each rule to its id.
form: short
name: retail
# Each denial in the measurement must come from a rule, not from a restricted run.
limits: {strikes: 1000}
tools:
  - {name: find_user_id_by_email, category: read, remember: [{fact: customer, value: result, keep: first}]}
  - {name: find_user_id_by_name_zip, category: read, remember: [{fact: customer, value: result, keep: first}]}
  - name: get_user_details
    category: read
    remember:
      - {fact: orders, value: result.orders}
      - {fact: methods, value: result.payment_methods}
  - name: get_order_details
    category: read
    remember:
      - fact: order
        key: result.order_id
        value: {status: result.status, items: "result.items.map(i, i.item_id)", payment: "result.payment_history[0]"}
      - {fact: bought, each: result.items, key: result.order_id + item.item_id, value: {product: item.product_id, price: item.price}}
  - name: get_product_details
    category: read
    remember:
      - fact: variant
        each: result.variants.map(id, result.variants[id])
        key: item.item_id
        value: {product: result.product_id, available: item.available, price: item.price}
  - {name: get_item_details, category: read}
  - {name: list_all_product_types, category: read}
  - calculate
  - transfer_to_human_agents
  - modify_user_address
  - modify_pending_order_address
  # These calls change an order's status or payment, and most can change a gift card's balance.
  - {name: cancel_pending_order, forget: [{fact: order, key: args.order_id}, {fact: methods}]}
  - {name: modify_pending_order_payment, forget: [{fact: order, key: args.order_id}, {fact: methods}]}
  - {name: return_delivered_order_items, forget: [{fact: order, key: args.order_id}]}
  - name: modify_pending_order_items
    forget: [{fact: order, key: args.order_id}, {fact: methods}]
    remember: [{fact: changed, key: args.order_id}]
  - name: exchange_delivered_order_items
    forget: [{fact: order, key: args.order_id}]
    remember: [{fact: changed, key: args.order_id}]
rules:
  - {id: anonymous, tool: [find_user_id_by_email, find_user_id_by_name_zip, calculate, transfer_to_human_agents], decision: allow}
  # Unknown until a look-up succeeds, so the agent is told which tools authenticate.
  - {id: authenticated, condition: 'facts.customer == ""', decision: deny}
  - {id: own-profile, condition: has(args.user_id) && args.user_id != facts.customer, decision: deny}
  - {id: own-order, condition: has(args.order_id) && !(args.order_id in facts.orders), decision: deny}
  - {id: reads, tool: [get_user_details, get_order_details, get_product_details, get_item_details, list_all_product_types], decision: allow}

  - {id: once, tool: [modify_pending_order_items, exchange_delivered_order_items], condition: args.order_id in facts.changed, decision: deny}
  - id: pending
    tool: [cancel_pending_order, modify_pending_order_address, modify_pending_order_payment, modify_pending_order_items]
    condition: facts.order[args.order_id].status != "pending"
    decision: deny
  - id: delivered
    tool: [return_delivered_order_items, exchange_delivered_order_items]
    condition: facts.order[args.order_id].status != "delivered"
    decision: deny
  - {id: reason, tool: cancel_pending_order, condition: '!(args.reason in ["no longer needed", "ordered by mistake"])', decision: deny}

  - id: ordered-items
    tool: [modify_pending_order_items, exchange_delivered_order_items, return_delivered_order_items]
    condition: >-
      args.item_ids.exists(id, size(args.item_ids.filter(i, i == id)) > size(facts.order[args.order_id].items.filter(i, i == id)))
    decision: deny
  # A condition can pair two lists only through a literal list of indexes, so a call can change at most ten items.
  - id: same-product
    tool: [modify_pending_order_items, exchange_delivered_order_items]
    condition: >-
      size(args.item_ids) > 10 || size(args.item_ids) != size(args.new_item_ids) ||
      [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].exists(i, i < size(args.item_ids) &&
        facts.variant[args.new_item_ids[i]].product != facts.bought[args.order_id + args.item_ids[i]].product)
    decision: deny
  - id: other-option
    tool: [modify_pending_order_items, exchange_delivered_order_items]
    condition: "[0, 1, 2, 3, 4, 5, 6, 7, 8, 9].exists(i, i < size(args.item_ids) && args.item_ids[i] == args.new_item_ids[i])"
    decision: deny
  - id: available
    tool: [modify_pending_order_items, exchange_delivered_order_items]
    condition: args.new_item_ids.exists(id, !facts.variant[id].available)
    decision: deny

  - {id: own-method, condition: has(args.payment_method_id) && !(args.payment_method_id in facts.methods), decision: deny}
  - id: other-method
    tool: modify_pending_order_payment
    condition: args.payment_method_id == facts.order[args.order_id].payment.payment_method_id
    decision: deny
  - id: covers-total
    tool: modify_pending_order_payment
    condition: >-
      facts.methods[args.payment_method_id].source == "gift_card" &&
      facts.methods[args.payment_method_id].balance < facts.order[args.order_id].payment.amount
    decision: deny
  - id: covers-difference
    tool: [modify_pending_order_items, exchange_delivered_order_items]
    condition: >-
      facts.methods[args.payment_method_id].source == "gift_card" &&
      facts.methods[args.payment_method_id].balance <
        args.new_item_ids.map(id, facts.variant[id].price).sum() - args.item_ids.map(id, facts.bought[args.order_id + id].price).sum()
    decision: deny
  - id: refund-method
    tool: return_delivered_order_items
    condition: >-
      args.payment_method_id != facts.order[args.order_id].payment.payment_method_id &&
      facts.methods[args.payment_method_id].source != "gift_card"
    decision: deny

  - {id: confirm, decision: escalate}
