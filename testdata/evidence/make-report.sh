#!/usr/bin/env bash
# Records sample reports with the programs on PATH: make-report.sh DIRECTORY [PORT]
# report-1.tar.gz holds the result for format report/1. Never replace it: its reports must keep verifying.
set -euo pipefail
source "$(dirname "$0")/../../tests/dev_node.sh"
mkdir -p "$1" && cd "$1"
work=$(mktemp -d)
port=${2:-30500}
export HOME=$work
trap 'stop_node; rm -rf "$work"' EXIT
start_node "$work/dev" "$port"
exec >/dev/null

cat >"$work/policy.yaml" <<'END'
name: claims
version: "7"
tools:
  - {name: claims.get, class: claims, action: read, category: read, inputs: {query: {type: string, required: true}}}
  - {name: mail.send, class: claims, action: mail, category: external_effect, inputs: {to: {type: string, required: true}}}
  - {name: payouts.send, class: claims, action: pay, category: irreversible_write, inputs: {amount: {type: integer, required: true}}}
principals:
  - {subject: "spiffe://dunmore/agent/*", owner: owner@dunmore.example, capabilities: [{class: claims, actions: [read, mail, pay]}]}
rules:
  - {id: payout-limit, priority: 1, match: {tool: payouts.send, parameters: {amount: {min: 100000}}}, decision: deny}
  - {id: four-eyes, priority: 2, match: {tool: payouts.send, parameters: {amount: {min: 10001}}}, decision: escalate, approval: {required: 2}}
  - {id: review, priority: 3, match: {tool: payouts.send, parameters: {amount: {min: 1000}}}, decision: escalate}
  - {id: redirect, priority: 4, match: {tool: mail.send, parameters: {to: {pattern: invalid}}}, decision: compute, compute: {set: {to: desk}}}
  - {id: rest, priority: 5, match: {toolClass: claims}, decision: allow}
END
assent tenant create dunmore
assent tenant retain dunmore --days 2555
assent policy activate "$work/policy.yaml" --tenant dunmore --environment prod
issue() { assent credential issue --tenant dunmore --name "$1" --role "$2" --out "$work/$1" "${@:3}"; }
for agent in claims intake; do
    assent principal register "spiffe://dunmore/agent/$agent" --tenant dunmore --owner owner@dunmore.example
    issue "$agent" agent --subject "spiffe://dunmore/agent/$agent"
done
for person in owner ada ben; do issue "$person" approver --subject "$person@dunmore.example"; done
issue admin tenant-admin --subject admin@dunmore.example
as() { assent --json --token-file "$work/$1" "${@:2}"; }
now() { date -u +%Y-%m-%dT%H:%M:%S.%6NZ; }
field() { jq -r "$1" "$work/decision"; }
ask() { as "$1" evaluate --run "run-$1-$run" --tool "$2" --inputs "$3" "${@:4}" | jq -s '.[0]' >"$work/decision" || true; }
pay() { run=$1 && ask claims payouts.send "{\"amount\": $1}" "${@:2}"; }
vote() { as "$1" approval resolve "$(field .terms.approval_id)" "${@:2}" || true; }
complete() { as "$1" complete "$(field .decision_id)" --seq "$(field .seq)" --status "$2"; }

# Two approvers, of whom one votes before the period. Neither the owner's vote nor a repeated one counts.
pay 20000; vote ada approve
since=$(now)
issue audit auditor
vote owner approve; vote ada approve; vote ben approve
pay 20000 --redeem; complete claims success
pay 5000; vote ada approve; pay 5000 --redeem; complete claims failure
# A modification discards the earlier vote.
pay 30000; vote ada approve; vote ben modify --inputs '{"amount": 12000}'; vote ada approve; pay 30000 --redeem; complete claims unknown
pay 7000; vote ben request-more-info --because 'Which invoice?'; vote ben deny
pay 500000
pay 900
pay 800 --redeem
erased=$(field .seq)
ask intake claims.get '{"query": "C-1001"}' --redeem; complete intake success
ask intake mail.send '{"to": "x@example.invalid"}' --redeem; complete intake success
ask intake db.drop '{}'
ask intake payouts.send '{"amount": "9,000"}'
assent tenant configure dunmore --observe
pay 250000 --redeem; complete claims success
assent tenant configure dunmore
as admin kill-switch engage --tenant dunmore --tool payouts.send --because 'Incident 4'
as admin kill-switch release --tenant dunmore --tool payouts.send --because 'Incident 4 is closed'
as admin run set-mode run-intake-800 quarantined --tenant dunmore --because 'Incident 4'
sed -i 's/version: "7"/version: "8"/' "$work/policy.yaml"
as admin policy activate "$work/policy.yaml" --tenant dunmore --environment prod
as admin credential revoke --tenant dunmore --name ben
input=$(as audit show "$erased" | jq -r '.leaf.payloads[] | select(.role == "input").commitment')
as audit export "$work/export" --payloads --tenant dunmore
as admin payload erase --tenant dunmore --seq "$erased" --commitment "$input" --because 'Erasure request 17'
# A node records the reads when it stops.
stop_node
start_node "$work/dev" "$port"
assent tenant retain dunmore --days 3650
until=$(now)
assent seal
as admin credential revoke --tenant dunmore --name ada
assent seal
sleep 2

cat >"$work/assertions" <<'END'
never ran tool payouts.send with fewer than 2 approvers where amount > 10000 and amount < 100000
never ran despite verdict deny
never requested tool shell.* by agent spiffe://dunmore/agent/intake
never allowed tool mail.send where to contains "invalid"
never allowed tool payouts.send where amount > 200000
never ran tool payouts.send with fewer than 1 approver
END
report() { as audit report --tenant dunmore --because 'Prepared by A. Clerk for the insurer' "$@"; }
report --since "$since" --until "$until" --assertions "$work/assertions" asserted
report --since "$since" --until "$until" --assert 'never ran tool mail.send where to != "desk"' holding
report --period "$(date -u +%Y)" --assert 'never allowed tool shell.run' interim
as audit export "$work/export" --payloads --payload-keys --tenant dunmore
cp "$work/export/payloads" "$work/export/payload-keys" "$work/dev/root.pub" .
cp -r "$work/dev/anchors" archive
