#!/usr/bin/env bash
# Creates the tenant of the retrieval and planner examples, and writes its tokens and a signing key to the current directory.
# ASSENT_CONFIG names the client.toml of an operator, such as that of `assentd --dev`.
set -euo pipefail

assent tenant create team
assent policy activate "$(dirname "${BASH_SOURCE[0]}")/policy.yaml" --tenant team --environment team
for agent in planner executor; do
    assent principal register "$agent" --tenant team
    assent credential issue --tenant team --name "$agent" --role agent --subject "$agent" --out "$agent.token"
done
assent keys log --out planner.key
assent message register-key --tenant team --subject planner --key-id planner-1 --public-key planner.pub
