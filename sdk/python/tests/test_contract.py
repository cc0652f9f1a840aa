"""The pass ratio, requested leases and redacted results, under a policy that has them."""

import pytest

from assent_ledger import Assent, Denied

POLICY = """
name: shop
version: "1"
tools:
  - {name: pay, class: money, action: send, inputs: {amount: {type: number}}}
  - {name: shell, class: shell, action: exec, schema: {type: object}}
principals:
  - subject: agent-1
    capabilities: [{class: money, actions: [send]}, {class: shell, actions: [exec], lease_required: true}]
contract:
  - {id: small, tools: [pay], require: [{argument: amount, op: "<=", value: 5}, {argument: amount, op: ">", value: 0}]}
rules:
  - {id: the-rest, match: {}, decision: allow}
"""


@pytest.fixture(scope="module")
def shop(node):
    (node.folder / "shop.yaml").write_text(POLICY)
    node.run("policy", "activate", str(node.folder / "shop.yaml"), "--tenant", "desk", "--environment", "shop")
    config, token = node.folder / "data/client.toml", node.folder / "agent.token"
    return Assent.from_env("shop", config=config, http_api=node.http_api, token_file=token)


def test_decisions_and_denials_have_the_pass_ratio(shop, run_name):
    ratios = []
    unhook = shop.on_decision(lambda event: ratios.append(event.pass_ratio_milli))
    for block in (shop.run(run_name), shop.replay(run_name)):
        with block:
            assert shop.evaluate("pay", {"amount": 1})["pass_ratio_milli"] == 1000
            with pytest.raises(Denied, match=r"contract pass ratio 0\.500") as denied:
                shop.call("pay", {"amount": 9}, print)
            assert denied.value.pass_ratio_milli == 500
    unhook()
    assert ratios == [1000, 500]


def test_a_requested_lease_activates_a_capability(shop, run_name):
    for block in (shop.run(run_name), shop.replay(run_name)):
        with block:
            with pytest.raises(Denied, match="LEASE_REQUIRED"):
                shop.call("shell", {}, lambda _: "ran")
            with pytest.raises(Denied, match="CAPABILITY_NOT_GRANTABLE"):
                shop.leases.request("mail", ["send"], calls=1, seconds=60)
            assert shop.leases.request("shell", ["exec"], calls=1, seconds=60, because="a test").calls == 1
            assert shop.call("shell", {}, lambda _: "ran") == "ran"


def test_a_replay_returns_the_redacted_result(node, shop, run_name):
    with shop.run(run_name):
        shop.start("pay", {"amount": 2})
    [entry] = node.run("entries", "--tenant", "desk", "--run", run_name, "--type", "dare.policy.decision")
    outcome = ["--status", "success", "--output", '"card 4111"', "--redacted", '"card ****"']
    node.run("complete", entry["leaf"]["event_id"], "--seq", entry["leaf"]["seq"], *outcome, token="agent.token")
    with shop.replay(run_name):
        assert shop.call("pay", {"amount": 2}, print) == "card ****"
