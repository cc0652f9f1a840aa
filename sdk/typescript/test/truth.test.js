// What the model hears and what is recorded is true for nested, cancelled and paused calls.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { NotDone, Suspended } from "assent-ledger";
import { TestNode } from "./support/node.js";

let node, assent;
before(async () => {
  node = await TestNode.start();
  assent = node.client();
});
after(() => node.remove());

test("a stopped inner call never says that the outer one did not run", async () => {
  const pay = assent.tool("pay_invoice", () => "paid");
  for (const [index, inner] of [pay, pay.forModel].entries()) {
    const outer = assent.tool("read_notes", ({ amount }) => inner({ invoiceId: "nested", amount })).forModel;
    for (const [amount, why] of [
      [20_000, /nobody pays so much/],
      [1_500, /waits for approval/],
    ]) {
      const told = await assent.run(`nested-${index}`, () => outer({ amount }));
      assert.match(told, /^`read_notes` was started.*`pay_invoice`/);
      assert.match(told, why);
      assert.doesNotMatch(told, /did not run|call again/);
    }
  }
  await assert.rejects(assent.tool("read_notes", () => pay({ amount: NaN })).forModel({}), TypeError);
});

test("an inner tool that did nothing is no failure of the outer one", async () => {
  const inner = () => assent.call("read_notes", {}, () => Promise.reject(new NotDone("the line was busy")));
  await assert.rejects(
    assent.run("not-done", () => assent.call("archive_file", { path: "/a" }, inner)),
    NotDone,
  );
  assert.deepEqual(await node.statuses("not-done"), ["failure", "unknown"]);
});

test("a call that is aborted before its body has failed", async t => {
  const archive = assent.tool("archive_file", () => assert.fail("it ran"));
  const stop = new AbortController();
  const call = () => assent.run("aborted", () => archive({ path: "/a" }, { abortSignal: stop.signal }));
  t.after(assent.onDecision(() => stop.abort(new Error("stopped"))));
  await assert.rejects(call(), /stopped/);
  await assert.rejects(call(), /stopped/);
  assert.deepEqual(await node.statuses("aborted"), ["failure"]);
});

/** A tool that pauses as LangGraph's `interrupt` does, until it has an answer. */
function pausing(run, amount, idempotencyKey = run) {
  const body = ({ amount }, answer) => {
    if (!answer) throw Object.assign(new Error("paused"), { name: "GraphInterrupt" });
    return `paid ${amount} by ${answer}`;
  };
  const pay = assent.tool("pay_invoice", body, { call: () => ({ idempotencyKey }) });
  return answer => assent.run(run, () => pay({ invoiceId: run, amount }, answer));
}

test("a pause leaves nothing to settle", async () => {
  const pay = pausing("pause-1", 5);
  await assert.rejects(pay(), /paused/);
  assert.equal(await pay("card"), "paid 5 by card");
  assert.deepEqual(await node.statuses("pause-1"), ["suspended", "success"]);
});

test("a pause spends no approval", async () => {
  const pay = pausing("pause-2", 1_500);
  await node.approve((await pay().catch(error => error)).approvalId);
  await assert.rejects(pay(), /paused/);
  await assert.rejects(pay(), /paused/);
  assert.equal(await pay("card"), "paid 1500 by card");
  assert.deepEqual(await node.statuses("pause-2"), ["suspended", "suspended", "success"]);
  await assert.rejects(pay("card"), /EFFECT_REPEATED/);
});

test("a paused call is not resumed in a run that was stopped", async () => {
  // A suspended call keeps its key, which would be the first reason for the denial.
  const pay = pausing("pause-3", 1_500, "");
  await node.approve((await pay().catch(error => error)).approvalId);
  await assert.rejects(pay(), /paused/);
  await node.assent(
    "--token-file",
    node.path("tom.token"),
    "run",
    "set-mode",
    "pause-3",
    "restricted",
    "--tenant",
    "acme",
  );
  await assert.rejects(pay("card"), /RUN_RESTRICTED.*Other arguments do not help/);
  assert.deepEqual(await node.statuses("pause-3"), ["suspended"]);
});

test("another client resumes a call, and a replay sees one call", async () => {
  const [second, input] = [node.client(), { invoiceId: "resumed", amount: 1_500 }];
  const pause = async () => {
    await assent.call("read_notes", {}, () => "inner");
    throw new Suspended();
  };
  const pay = (client, user, body = pause) =>
    client.run("resumed", { user }, () => client.call("pay_invoice", input, body));
  await node.approve((await pay(assent, "ann").catch(error => error)).approvalId);
  await assert.rejects(pay(assent, "ann"), Suspended);
  await assert.rejects(pay(second, "bea"), /waits for approval/);
  const decision = await second.run("resumed", { user: "ann" }, () => second.evaluate("pay_invoice", input));
  await (await decision.redeem()).complete("suspended", "which account?");
  assert.equal(await pay(second, "ann", () => "paid"), "paid");
  assert.deepEqual(await node.statuses("resumed"), ["success", "suspended", "suspended", "success"]);
  await assent.replay("resumed", async () => {
    assert.equal(await (await pay(assent, "ann").catch(error => error)).wait(), "approved");
    assert.equal(await pay(assent, "ann"), "paid");
    await assert.rejects(pay(assent, "bea"), /waits for approval/);
  });
});

test("a resumption that does not start leaves the call suspended", async t => {
  const [client, controller] = [node.client(), new AbortController()];
  const call = (body, options) => client.run("unstarted", () => client.call("read_notes", {}, body, options));
  const pause = () => Promise.reject(new Suspended());
  await assert.rejects(call(pause), Suspended);
  t.after(client.onDecision(() => controller.abort()));
  await assert.rejects(call(assert.fail, { signal: controller.signal }), { name: "AbortError" });
  assert.deepEqual(await node.statuses("unstarted"), ["suspended", "suspended"]);
});

test("the replay of an approved call is told that the call already ran", async () => {
  const pay = assent.tool("pay_invoice", () => "paid");
  const input = { invoiceId: "replayed", amount: 1500 };
  await assent.run("replays", async () => {
    const first = await pay(input).catch(error => error);
    assert.match(first.message, /did not run yet/);
    await node.approve(first.approvalId);
    assert.equal(await pay(input), "paid");
    const again = await pay(input).catch(error => error);
    assert.match(again.message, /^An identical call already ran/);
    assert.deepEqual([again.alreadyRan, await again.status()], [true, "pending"]);
  });
  assert.match(await assent.run("replays-not", () => pay.forModel(input)), /did not run yet/);
});

test("any result is returned and recorded", async () => {
  const refuse = () => assert.fail("it cannot be read");
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const results = [
    Object.defineProperty({}, "status", { get: refuse, enumerable: true }),
    new Proxy({}, { get: (_, name) => (name === "then" ? undefined : refuse()) }),
    new Proxy({}, { getPrototypeOf: refuse, ownKeys: refuse, has: refuse }),
    { draft: revoked.proxy },
  ];
  const assent = node.client();
  for (const [at, result] of results.entries()) {
    assert.ok((await assent.run("unreadable", () => assent.call("read_notes", { at }, () => result))) === result);
  }
  assert.deepEqual(await node.statuses("unreadable"), Array(results.length).fill("success"));
});
