#!/usr/bin/env bash
# Records sample evidence directories with the programs on PATH: make.sh DIRECTORY [PORT]
# Each archive beside this script holds the result for one release. Never replace one: its directories must keep verifying.
set -euo pipefail
source "$(dirname "$0")/../../tests/dev_node.sh"
mkdir -p "$1" && cd "$1"
work=$(mktemp -d)
export HOME=$work
trap 'stop_node; rm -rf "$work"' EXIT
start_node "$work/dev" "${2:-30500}"
exec >/dev/null

cat >"$work/policy.yaml" <<'END'
name: claims
version: "7"
tools:
  - {name: claims.get, class: claims, action: read, category: read, inputs: {query: {type: string, required: true}}}
  - {name: payouts.send, class: claims, action: pay, category: irreversible_write, inputs: {amount: {type: integer, required: true}}}
principals:
  - {subject: "spiffe://dunmore/agent/*", owner: owner@dunmore.example, capabilities: [{class: claims, actions: [read, pay]}]}
rules:
  - {id: payout-limit, priority: 1, match: {tool: payouts.send, parameters: {amount: {min: 5000}}}, decision: deny, reason: too much}
  - {id: review-payouts, priority: 2, match: {tool: payouts.send}, decision: escalate, reason: a person reviews payouts}
  - {id: read-claims, priority: 3, match: {tool: claims.get}, decision: allow, reason: harmless}
END
assent tenant create dunmore
assent policy activate "$work/policy.yaml" --tenant dunmore --environment prod
assent principal register spiffe://dunmore/agent/claims --tenant dunmore --owner owner@dunmore.example
issue() { assent credential issue --tenant dunmore --name "$1" --role "$2" --out "$work/$1" "${@:3}"; }
issue claims agent --subject spiffe://dunmore/agent/claims
issue owner approver --subject owner@dunmore.example
issue ada approver --subject ada@dunmore.example
issue audit auditor
assent keys log --out "$work/clerk.key"
as() { assent --json --token-file "$work/$1" "${@:2}"; }
now() { date -u +%Y-%m-%dT%H:%M:%S.%6NZ; }
field() { jq -r "$1" "$work/decision"; }
ask() { as claims evaluate --run "$1" --tool "$2" --inputs "$3" >"$work/decision" || true; }
execute() { # run, tool, arguments, then options of `complete`
    ask "$1" "$2" "$3"
    as claims redeem "$(field .decision_id)" --seq "$(field .seq)" --salt "$(field .request_salt)" --tool "$2" --inputs "$3"
    as claims complete "$(field .decision_id)" --seq "$(field .seq)" --status success "${@:4}"
}

since=$(now)
execute claim-1001 claims.get '{"query": "C-1001"}' \
    --output '{"holder": "J\u00fcrgen Weber", "card": "4111111111111111", "due": 700.00}' \
    --redacted '{"holder": "J\u00fcrgen Weber", "card": "****", "due": 700.00}'
ask claim-1001 payouts.send '{"amount": 9000}'
ask claim-1001 payouts.send '{"amount": 700}'
decision=$(field .decision_id)
as owner approval resolve "$(field .terms.approval_id)" approve || true
as ada approval resolve "$(field .terms.approval_id)" approve --condition max_amount:700 --because 'Checked against the invoice.'
ask claim-1002 claims.get '{"query": "a name to erase"}'
input=$(as audit show "$(field .seq)" | jq -r '.leaf.payloads[] | select(.role == "input").commitment')
erased=$(field .seq)
execute claim-1003 claims.get "$(printf '{"query": "from\342\200\217 12 34\363\240\201\210 </pre><script>alert(1)</script>"}')" \
    --output '{"policy_no": 123456789012345678901234, "paid": 100.10, "to": "A", "to": "B", "\u05d0": "\u202egnp.exe", "none": {}}'
ask claim-1003 shell.run '{}'
until=$(now)
ask claim-1004 claims.get '{"query": "after the period"}'
# An approver changes a call, and the agent repeats it to learn the answer before it runs it.
ask claim-1005 payouts.send '{"amount": 800}'
as ada approval resolve "$(field .terms.approval_id)" request-more-info --because 'Which invoice?' || true
as ada approval resolve "$(field .terms.approval_id)" modify --inputs '{"amount": 600}'
ask claim-1005 payouts.send '{"amount": 800}'
ask claim-1005 payouts.send '{"amount": 800}'
assent payload erase --tenant dunmore --seq "$erased" --commitment "$input" --because 'Erasure request 17'
assent seal

evidence() { as audit evidence --tenant dunmore --because 'Prepared by A. Clerk for the insurer' --sign-with "$work/clerk.key" "$@"; }
evidence --run claim-1001 run
evidence --run claim-1005 repeated
evidence --decision "$decision" decision
evidence --since "$since" --until "$until" period
cp "$work/dev/root.pub" .
