#!/usr/bin/env bash
# Records evidence/4 and report/2 of calls in every phase, with the programs on PATH: make-lifecycle.sh DIRECTORY
# Never replace a released archive of the result: its directories must keep verifying.
set -euo pipefail
source "$(dirname "$0")/../../tests/dev_node.sh"
mkdir -p "$1" && cd "$1"
out=$PWD work=$(mktemp -d)
cd "$work"
export HOME=$work
trap 'stop_node; rm -rf "$work"' EXIT
start_node "$work/dev"
exec >/dev/null

cat >policy.yaml <<'END'
name: payments
version: "1"
tools:
  - {name: pay, class: payment, action: send, inputs: {amount: {type: integer, required: true}}}
  - {name: wire, class: payment, action: send, inputs: {amount: {type: integer, required: true}}}
principals: [{subject: agent, capabilities: [{class: payment, actions: [send]}]}]
rules:
  - {id: review, match: {tool: pay, parameters: {amount: {min: 100}}}, decision: escalate, approval: {signed: true}}
  - {id: no-wires, match: {tool: wire}, decision: compute, compute: {tool: pay}}
  - {id: small, match: {tool: pay}, decision: allow}
END
assent tenant create bank
assent policy activate policy.yaml --tenant bank --environment prod
assent principal register agent --tenant bank
for person in agent:agent ada:approver iris:auditor; do
    name=${person%:*}
    assent credential issue --tenant bank --name "$name" --role "${person#*:}" --subject "$name" --out "$name.token"
done
as() { assent --json --token-file "$1.token" "${@:2}"; }
field() { jq -r "$1" decision; }
ask() { as agent evaluate --run "$1" --user kim --tool "${3:-pay}" --inputs "$2" --redeem >decision || true; }
vote() { as ada approval resolve "$(field .terms.approval_id)" "$@" --sign-with ada.key --yes; }
report() { as agent complete "$(field .decision_id)" --seq "$(field .seq)" --status "$1"; }
now() { date -u +%Y-%m-%dT%H:%M:%S.%6NZ; }
assent signer confirm "$(as ada signer request ada.key | jq -r .fingerprint)" --tenant bank

# Requested before the period. It runs in the period, in another run and layout, directly after its signature.
as agent run open second
ask first '{"amount":900}'
since=$(now)
vote request-more-info --because 'Which invoice?'
as agent approval answer "$(field .terms.approval_id)" 'Invoice 7'
vote approve
ask second '{"amount": 900}'
report suspended
ask second '{"amount": 900}'
report success

ask third '{"amount":800}'
vote approve
vote deny
ask third '{"amount":700}'
vote approve
ask third '{"amount":5}' wire
report suspended
ask fourth '{"amount":6}'
report suspended
paused=$(now)
assent kill-switch engage --tenant bank --agent agent
until=$(now)
assent kill-switch release --tenant bank --agent agent
assent seal

assent keys log --out iris.key
evidence() { as iris evidence --tenant bank --because 'a sample' --sign-with iris.key "$@"; }
evidence --run second "$out/run"
evidence --until "$until" "$out/period"
echo 'never ran with fewer than 1 approvers where amount >= 100' >assertions
as iris report --tenant bank --until "$since" "$out/before"
as iris report --tenant bank --until "$paused" "$out/paused"
as iris report --tenant bank --since "$since" --until "$until" --assertions assertions "$out/report"
cp dev/root.pub "$out"
