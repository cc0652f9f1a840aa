// The pass ratio, requested leases and the checks on a message, under a policy that has them.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { InvalidMessage, SigningKey } from "assent-ledger";
import { TestNode } from "./support/node.js";

const POLICY = `
name: shop
version: "1"
tools:
  - {name: pay, class: money, action: send, inputs: {amount: {type: number}}}
  - {name: shell, class: shell, action: exec, schema: {type: object}}
principals:
  - subject: agent
    capabilities: [{class: money, actions: [send]}, {class: shell, actions: [exec], lease_required: true}]
contract:
  - {id: small, tools: [pay], require: [{argument: amount, op: "<=", value: 5}, {argument: amount, op: ">", value: 0}]}
rules:
  - {id: the-rest, match: {}, decision: allow}
`;

let node, shop;
before(async () => {
  node = await TestNode.start();
  writeFileSync(node.path("shop.yaml"), POLICY);
  await node.assent("policy", "activate", node.path("shop.yaml"), "--tenant", "acme", "--environment", "shop");
  shop = node.client({ environment: "shop" });
});
after(() => node.remove());

async function liveAndReplayed(run, body) {
  await shop.run(run, body);
  await shop.replay(run, body);
}

test("decisions and denials have the pass ratio", () =>
  liveAndReplayed("ratio", async () => {
    assert.equal((await shop.evaluate("pay", { amount: 1 })).passRatioMilli, 1000);
    await assert.rejects(shop.call("pay", { amount: 9 }, assert.fail), {
      passRatioMilli: 500,
      message: /contract pass ratio 0\.500/,
    });
  }));

test("a requested lease activates a capability", () =>
  liveAndReplayed("lease", async () => {
    const shell = shop.tool("shell", () => "ran");
    await assert.rejects(shell({}), /LEASE_REQUIRED/);
    await assert.rejects(shop.leases.request("mail", ["send"], { calls: 1, seconds: 60 }), /CAPABILITY_NOT_GRANTABLE/);
    assert.equal((await shop.leases.request("shell", ["exec"], { calls: 1, seconds: 60 })).calls, 1);
    assert.equal(await shell({}), "ran");
    await shop.run("lease").step("final-output", "done", { labels: ["model-generated:m"] });
  }));

test("a message is verified", async () => {
  const [key, payload] = [SigningKey.create("k1", node.path("key")), { z: 1, a: "é\n" }];
  await node.assent(
    "message",
    "register-key",
    "--tenant",
    "acme",
    "--subject",
    "agent",
    "--key-id",
    "k1",
    "--public-key",
    key.publicKey,
  );
  const messages = shop.messages(key);
  await liveAndReplayed("message", async () => {
    const seq = await messages.send("agent", payload, { capabilities: ["a", "b"], labels: ["email:x"] });
    const message = await messages.verify(seq, payload, { publicKey: key.publicKey });
    assert.deepEqual([message.sender, message.payload, message.capabilities], ["agent", payload, ["a", "b"]]);
    await assert.rejects(messages.verify(seq, { ...payload, z: 2 }), InvalidMessage);
    await assert.rejects(messages.read(seq, { sender: "ada" }), InvalidMessage);
    await assert.rejects(messages.read(seq, { publicKey: "0".repeat(64) }), InvalidMessage);
    await assert.rejects(messages.read(1), InvalidMessage);
  });
});
