// A ledger whose kernel cannot decide and redeem in one step yet.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Suspended } from "assent-ledger";
import { OlderNode } from "./support/older_node.js";

let node;
before(async () => {
  node = await OlderNode.start();
});
after(() => node.remove());

test("an older ledger is asked in two steps, and only once whether it can do both in one", async () => {
  const assent = node.client();
  const read = assent.tool("read_notes", ({ id }) => `note ${id}`);
  for (const id of [1, 2, 3]) assert.equal(await read({ id }), `note ${id}`);
  const metrics = await (await fetch(`http://127.0.0.1:${node.port + 2}/metrics`)).text();
  assert.match(metrics, /^assent_refused_total\{code="NEEDS_KERNEL"\} 1$/m);
  await assert.rejects(assent.tool("delete_file", () => assert.fail())({ path: "/a" }), /which is not available here/);
});

test("an older ledger refuses an end user, and a pause spends no approval", async () => {
  const assent = node.client();
  await assert.rejects(assent.call("read_notes", {}, assert.fail, { user: "ann" }), { code: "NEEDS_KERNEL" });
  const pay = assent.tool("pay_invoice", (_, answer) => answer ?? Promise.reject(new Suspended()));
  await assent.run("pause", async () => {
    await assert.rejects(pay({ invoiceId: "I-1", amount: 5 }), Suspended);
    const input = { invoiceId: "I-2", amount: 1_500 };
    await node.approve((await pay(input).catch(error => error)).approvalId);
    await assert.rejects(pay(input), Suspended);
    assert.equal(await pay(input, "card"), "card");
  });
  assert.deepEqual(await node.statuses("pause"), ["failure", "success"]);
});
