#!/usr/bin/env bash
# Records sample directories with signed approvals, with the programs on PATH: make-signed.sh DIRECTORY
# Never replace an archive of the result: its directories must keep verifying.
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
tools: [{name: pay, class: payment, action: send, inputs: {amount: {type: integer, required: true}}}]
principals: [{subject: agent, capabilities: [{class: payment, actions: [send]}]}]
rules: [{id: review, match: {tool: pay}, decision: escalate, approval: {required: 2, signed: true}}]
END
assent tenant create bank
place=(--tenant bank --environment prod)
assent policy activate policy.yaml "${place[@]}"
assent principal register agent --tenant bank
for person in agent:agent ada:approver ben:approver cy:approver iris:auditor; do
    name=${person%:*}
    assent credential issue --tenant bank --name "$name" --role "${person#*:}" --subject "$name" --out "$name.token"
done
as() { assent --json --token-file "$1.token" "${@:2}"; }
signs() { as "$@" --sign-with "$1.key"; }
key() { as "$1" signer request "$1.key" | jq -r .fingerprint; }
ask() { as agent evaluate --run "$1" --tool pay --inputs '{"amount":900}' >decision || true; }
pending() { as ada approval list --status pending | jq -r .approval_id; }

assent signer confirm "$(key ada)" --tenant bank
signs ada signer confirm "$(key ben)"
signs ben signer confirm "$(key cy)"
signs ada signer revoke "$(key cy)"
ask first
as ben approval resolve "$(pending)" approve || true
signs ada approval resolve "$(pending)" modify --inputs '{"amount":700}' --yes
signs ben approval resolve "$(pending)" approve --condition max_amount:700 --yes

echo '# reviewed' >>policy.yaml
signs ben signer authorize --policy policy.yaml "${place[@]}"
assent policy activate policy.yaml "${place[@]}"
echo 'rules: [{id: stop, match: {parameters: {amount: {min: 5000}}}, decision: deny}]' >runtime.yaml
signs ben signer authorize --runtime-rules runtime.yaml "${place[@]}"
assent policy runtime runtime.yaml "${place[@]}"
signs ben signer authorize --observe

recovered=$(key cy)
assent signer recover "$recovered" --tenant bank --out statement
assent keys signers statement --root-secret dev/root.key --out signature
assent signer recover "$recovered" --tenant bank --signature signature
signs cy signer confirm "$(key ben)"
ask second
for person in cy ben; do signs "$person" approval resolve "$(pending)" approve --yes; done
ask second
as agent redeem "$(jq -r .decision_id decision)" --seq "$(jq -r .seq decision)" --salt "$(jq -r .request_salt decision)" --tool pay --inputs '{"amount":900}'

assent keys log --out iris.key
signs iris evidence --tenant bank --run first --because 'a sample' "$out/run"
signs iris evidence --tenant bank --since 2020-01-01 --because 'a sample' "$out/period"
cp dev/root.pub "$out"
