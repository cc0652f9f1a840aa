// Concurrent calls share requests, and each has the result that it would have had alone.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Batcher, BatchPolicy } from "../dist/batching.js";
import { TestNode } from "./support/node.js";

let node;
before(async () => {
  node = await TestNode.start();
});
after(() => node.remove());

async function batched() {
  const metrics = await (await fetch(`http://127.0.0.1:${node.port + 2}/metrics`)).text();
  return Number(/^assent_batched_commands_total (\d+)/m.exec(metrics)[1]);
}

async function crowd(assent, run, count) {
  const [read, ids] = [assent.tool("read_notes", ({ id }) => id), [...Array(count).keys()]];
  assert.deepEqual(await assent.run(run, () => Promise.all(ids.map(id => read({ id })))), ids);
}

test("concurrent calls are batched, unless that is turned off", async () => {
  process.env.ASSENT_BATCHING = "sometimes";
  assert.throws(() => node.client(), /set it to on or off/);
  process.env.ASSENT_BATCHING = "Off";
  await crowd(node.client(), "off", 5);
  delete process.env.ASSENT_BATCHING;
  await crowd(node.client(), "lone", 1);
  assert.equal(await batched(), 0);
  await crowd(node.client(), "crowd", 300);
  assert.ok((await batched()) >= 300);
  assert.deepEqual(await node.statuses("crowd"), Array(300).fill("success"));
});

test("denied, replaced, refused and oversized calls have their own results", async () => {
  const assent = node.client();
  const call = (tool, input) =>
    assent
      .tool(
        tool,
        given => given,
      )(input)
      .catch(error => error.message.replace(/Entry \d+/, ""));
  const calls = [
    () => call("pay_invoice", { invoiceId: "I", amount: 20000 }),
    () => call("send_mail", { to: "a@desk.example", body: "}]" }),
    () => call("send_mail", { to: "a@count.example", body: "" }),
    () =>
      assent
        .tool("read_notes", assert.fail, { call: () => ({ idempotencyKey: "k".repeat(5000) }) })({})
        .catch(error => error.code),
    () => call("read_notes", { text: "x".repeat(5 << 20) }),
  ];
  const [, ...together] = await Promise.all([
    crowd(assent, "good", 6),
    ...calls.map(each => assent.run("mixed", each)),
  ]);
  assert.equal(together[3], "MALFORMED");
  for (const [index, each] of calls.entries()) assert.deepEqual(together[index], await assent.run("alone", each));
});

test("calls outlive a restart of the node", async () => {
  const assent = node.client();
  await node.sleep();
  await Promise.all([crowd(assent, "restart", 20), node.wake()]);
  assert.equal((await node.statuses("restart")).length, 20);
});

/** A batcher whose two slots are held by requests that never return. */
function stalled(post) {
  const batcher = new Batcher(new BatchPolicy(), command => (command.body ? post(command) : new Promise(() => {})));
  const send = (body, signal = new AbortController().signal) =>
    batcher.send({ path: "/v1/evaluate", body, token: "t", until: Date.now() + 10_000, signal });
  ["", ""].forEach(body => send(body));
  return send;
}

test("neither stalled requests nor an expired call hold up a batch", async () => {
  const send = stalled(async ({ body }) => {
    const results = JSON.parse(body).commands.map(({ evaluate }) => ({ decision: evaluate }));
    assert.equal(results.length, 1);
    return { status: 200, text: JSON.stringify({ results }) };
  });
  const [expired, patient] = await Promise.allSettled([send("1", AbortSignal.timeout(1)), send("2")]);
  assert.deepEqual([expired.reason.name, patient.value.text], ["TimeoutError", "2"]);
});

test("a node without batches gets each command alone, and no second batch", async () => {
  let batches = 0;
  const send = stalled(async ({ path, body }) => {
    if (path !== "/v1/batch") return { status: 200, text: body };
    batches += 1;
    return { status: 404, text: "" };
  });
  const replies = [...(await Promise.all([send("1"), send("2")])), await send("3")];
  assert.deepEqual([replies.map(({ text }) => text).join(), batches], ["1,2,3", 1]);
});

test("calls that are aborted before they are sent leave no entry", async t => {
  const [assent, controller, send] = [node.client(), new AbortController(), Batcher.prototype.send];
  let commands = 0;
  t.mock.method(Batcher.prototype, "send", function (command) {
    if (++commands === 10) controller.abort("stop");
    return send.call(this, command);
  });
  const call = id => assent.call("read_notes", { id }, assert.fail, { signal: controller.signal }).catch(String);
  const reasons = await assent.run("aborted", () => Promise.all([...Array(250).keys()].map(call)));
  assert.deepEqual(reasons, Array(250).fill("stop"));
  assert.deepEqual(await node.statuses("aborted"), ["failure", "failure"]);
});

for (const stated of ["earlier", "missing"]) {
  test(`a replayed allow (${stated} request id) runs nothing, and the call is retried alone`, async t => {
    const [assent, send] = [node.client(), Batcher.prototype.send];
    let cached;
    t.mock.method(Batcher.prototype, "send", async function (command) {
      if (command.path !== "/v1/evaluate" || command.isAlone) return send.call(this, command);
      if (!cached) return (cached = await send.call(this, command));
      const withoutId = JSON.stringify({ ...JSON.parse(cached.text), request_id: undefined });
      return stated === "earlier" ? cached : { status: 200, text: withoutId };
    });
    const paid = [];
    const pay = assent.tool("pay_invoice", ({ amount }) => paid.push(amount));
    await pay({ invoiceId: "I", amount: 1 });
    await assert.rejects(pay({ invoiceId: "I", amount: 20000 }), /was denied/);
    assert.deepEqual(paid, [1]);
  });
}

test("batches whose calls were all withdrawn do not delay the next", async t => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const [paths, withdrawal, { signal }] = [[], new AbortController(), new AbortController()];
  const batcher = new Batcher(new BatchPolicy(), async ({ path }) => (paths.push(path), { status: 503, text: "" }));
  const command = { path: "/v1/evaluate", body: "{}", token: "t", until: Date.now() + 9000 };
  for (let n = 0; n < 200; n++) {
    batcher.send({ ...command, signal: new AbortController().signal, cancel: withdrawal.signal });
  }
  batcher.send({ ...command, signal });
  withdrawal.abort();
  await new Promise(setImmediate);
  assert.deepEqual(paths, ["/v1/evaluate", "/v1/evaluate", "/v1/batch"]);
});
