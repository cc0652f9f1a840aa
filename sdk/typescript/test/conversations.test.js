// Each call belongs to one conversation, and the agent hears what approvers and rules say about it.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { readsMore } from "../dist/frameworks.js";
import { Ledger } from "../dist/ledger.js";
import { TestNode } from "./support/node.js";

let node, assent, ada;
before(async () => {
  node = await TestNode.start();
  assent = node.client({ strict: true });
  ada = node.client({ tokenFile: node.path("ada.token") });
});
after(() => node.remove());

const pay = (invoiceId, options) =>
  assent.call("pay_invoice", { invoiceId, amount: 1_500 }, () => "paid", options).catch(error => error);

/** A function that returns the end user with which a call is sent at this point. */
function userProbe(t) {
  const judge = t.mock.method(Ledger.prototype, "judge");
  return async () => {
    await assent.check("read_notes", {});
    return judge.mock.calls.at(-1).arguments[1].context.end_user;
  };
}

test("an approval and a refusal stay with their end user", async () => {
  const [ann, bea, nobody] = await assent.run("users", () =>
    Promise.all(["ann", "bea", undefined].map(user => pay("users", { user }))),
  );
  assert.equal((await ada.approvals()).find(each => each.approval_id === ann.approvalId).end_user, "ann");
  await ada.resolve(ann.approvalId, "approve");
  await ada.resolve(bea.approvalId, "deny", { tellAgent: "bea is in debt" });
  await assent.run("users-2", { user: "ann" }, async () => {
    assert.equal(await pay("users"), "paid");
    assert.deepEqual([(await pay("users")).alreadyRan, (await pay("users", { user: 3 })).alreadyRan], [true, false]);
    assert.match((await pay("users", { user: "bea" })).message, /bea is in debt/);
  });
  assert.equal((await assent.run("users", () => pay("users"))).approvalId, nobody.approvalId);
});

test("the end user follows its run", async t => {
  const user = userProbe(t);
  const [anonymous, items] = [
    assent.run("follows").bind(user),
    assent.tool("read_notes", async function* () {
      yield await user();
    }),
  ];
  const [[bound], stream] = await assent.run("follows", { user: "ann" }, async () => {
    assert.equal(await anonymous(), undefined);
    assert.equal(await assent.run("follows-inner", user), "ann");
    assert.equal(await assent.run("follows", { user: 7 }, user), "7");
    assert.equal(await assent.run("follows", { user: "bea" }).bind(user)(), "bea");
    assert.deepEqual([await assent.call("read_notes", {}, user, { user: "bea" }), await user()], ["bea", "ann"]);
    return [[assent.run("follows").bind(user)], items()];
  });
  await assent.run("follows", async () => {
    assert.deepEqual([await user(), await bound()], [undefined, "ann"]);
    for await (const item of stream) assert.equal(item, "ann");
  });
  for (const wrong of ["", "é".repeat(129), null, "\ud800"])
    assert.throws(() => assent.run("job", { user: wrong }), /an end user is/);
  assert.throws(() => assent.run("job", user, { user: "ann" }), /write assent.run/);
  assert.throws(() => assent.tool("read_notes", user, { user: "ann" }), /belongs to a call/);
});

test("a generator tool keeps the end user of its call", async t => {
  const user = userProbe(t);
  async function* steps() {
    yield await user();
    yield await user();
  }
  const [items, seen] = [assent.tool("read_notes", steps, { call: () => ({ user: "bea" }) }), []];
  await assent.run("generator", { user: "ann" }, async () => {
    for await (const item of items({})) seen.push(item, await user());
  });
  assert.deepEqual(seen, ["bea", "ann", "bea", "ann"]);
});

test("a worker that outlives its run does not serve that user", async t => {
  const user = userProbe(t);
  let worker;
  assent.run("worker", { user: "ann" }, () => {
    worker = Promise.resolve().then(async () => {
      await assert.rejects(user(), /open for another end user/);
      return assent.run("worker", user);
    });
  });
  assert.equal(await assent.run("worker", { user: "bea" }, () => worker), undefined);
});

test("hidden parameters bind an approval to its run", async () => {
  const tool = assent.tool("pay_invoice", (_, customer = "nobody") => `paid for ${customer}`);
  const call = run => assent.run(run, () => tool({ invoiceId: "hidden", amount: 1_500 }, run).catch(error => error));
  await ada.resolve((await call("first")).approvalId, "approve");
  assert.match((await call("second")).message, /waits for approval/);
  assert.equal(await call("first"), "paid for first");
  const methods = {
    account() {
      return this.id;
    },
    plain({ a = ",", b }) {
      return [a, b];
    },
  };
  const bodies = [(a, b) => [a, b], (...all) => all, methods.account, methods.plain, a => Math.max(a, 1), () => 1];
  assert.deepEqual(
    bodies.map(body => readsMore(body, methods, [{}])),
    [true, true, true, false, false, false],
  );
});

test("a new process starts its implicit run without strikes, and a new client does not", async () => {
  const script = `
    import { Assent } from "assent-ledger";
    for (const amount of [5, ...Array(6).fill(20_000), 5]) {
      const pay = Assent.fromEnv({ environment: "prod" }).tool("pay_invoice", () => "paid");
      const result = await pay.forModel({ invoiceId: "I-1", amount });
      if (amount === 5) console.log(result);
    }`;
  for (let start = 0; start < 2; start++) {
    const { stdout } = await promisify(execFile)("node", ["--input-type=module", "-e", script], { env: node.env });
    assert.match(stdout, /^paid\n.*RUN_RESTRICTED/);
  }
});

test("a withdrawn approval is denied", async () => {
  const waits = await assent.run("withdrawn", () => pay("withdrawn"));
  for (const [action, status] of Object.entries({ approve: "approved", deny: "denied" })) {
    await ada.resolve(waits.approvalId, action);
    assert.equal(await waits.status(), status);
  }
  assert.match((await assent.run("withdrawn", () => pay("withdrawn"))).message, /APPROVAL_DENIED/);
  assert.deepEqual((await assent.recording("withdrawn")).approvals, { [waits.approvalId]: "denied" });
});

test("a question reaches the agent and is answered", async () => {
  const talk = async ask => {
    const { approvalId } = await pay("asked");
    await ask(approvalId, "why?");
    const waits = await pay("asked");
    assert.equal(waits.question, "why?");
    assert.match(waits.forModel(), /An approver asks: "why\?"/);
    await waits.answer("it is due");
    assert.equal((await pay("asked")).question, "");
    await ask(approvalId, "since when?");
    assert.equal((await pay("asked")).question, "since when?");
    const foreign = () => assent.answerApprover({ approvalId, answer: "never" });
    assert.match(await assent.run("asked", { user: "someone else" }, foreign), /not recorded/);
    assert.match(await assent.answerApprover({ approvalId, answer: "since May" }), /can read your answer/);
    return approvalId;
  };
  const approvalId = await assent.run("asked", () =>
    talk((id, because) => ada.resolve(id, "request-more-info", { because })),
  );
  const { question, answer } = (await ada.approvals()).find(each => each.approval_id === approvalId);
  assert.deepEqual([question, answer], ["since when?", "since May"]);
  assert.match(await assent.answerApprover({ approvalId, answer: "since June" }), /not recorded/);
  await assent.replay(await node.client({ tokenFile: node.path("tom.token") }).recording("asked"), () =>
    talk(() => undefined),
  );
});

test("the model is told of an approver's change", async () => {
  const tool = assent.tool("pay_invoice", () => "paid");
  const talk = async vote => {
    await vote((await pay("told")).approvalId, "modify", { inputs: { invoiceId: "told", amount: 50 } });
    assert.equal(
      await tool.forModel({ invoiceId: "told", amount: 1_500 }),
      "An approver allowed this call with changes: `amount` was set to 50. Report what ran, not what you requested.\nResult: paid",
    );
  };
  await assent.run("told", () => talk(ada.resolve.bind(ada)));
  await assent.replay("told", () => talk(() => undefined));
});

test("every kind of result reports a rule's change", async () => {
  const notice =
    "A policy rule changed this call: `archive_file` ran instead of `delete_file`. Report what ran, not what you requested.";
  const block = { type: "text", text: "kept" };
  async function* archive() {
    yield "kept";
  }
  const body = async () => {
    for (const [result, told] of [
      [undefined, notice],
      [{ id: 1 }, { assent_notice: notice, id: 1 }],
      [{ content: [block] }, { content: [{ type: "text", text: notice }, block] }],
      [[1], `${notice}\nResult: [1]`],
    ]) {
      const tool = assent.tool("delete_file", assert.fail, { instead: { archive_file: () => result } });
      assert.deepEqual([await tool({ path: "/a" }), await tool.forModel({ path: "/a" })], [result, told]);
    }
    const items = [];
    for await (const item of assent
      .tool("delete_file", archive, { instead: { archive_file: archive } })
      .forModel({ path: "/a" }))
      items.push(item);
    assert.deepEqual(items, ["kept", `${notice}\nResult: kept`]);
  };
  await assent.run("kinds", body);
  await assent.replay("kinds", body);
});

test("any string names a run", async () => {
  const long = "x".repeat(129);
  // The Python SDK's tests have the same names.
  for (const [id, name] of Object.entries({
    "auth0|123": "esc#auth0#7C123",
    "auth0#7C123": "auth0#7C123",
    "é #😀": "esc##C3#A9#20#23#F0#9F#98#80",
    [long]: `esc#${"x".repeat(58)}##${createHash("sha256").update(long).digest("hex")}`,
  })) {
    const body = async () => assert.equal((await assent.evaluate("read_notes", {})).answer.run_id, name);
    await assent.run(id, body);
    for (const run of [id, name]) await assent.replay(run, body);
  }
});

test("the instance and the prompt hash are recorded", async t => {
  const judge = t.mock.method(Ledger.prototype, "judge");
  const client = node.client({ instanceId: "pod-7", promptHash: "ab".repeat(32) });
  await (await (await client.run("pod", () => client.evaluate("read_notes", {}))).redeem()).complete("success");
  const [{ leaf }] = await node.assent("entries", "--tenant", "acme", "--run", "pod", "--type", "dare.policy.decision");
  assert.deepEqual(leaf.body.agent, { instance_id: "pod-7" });
  assert.deepEqual(judge.mock.calls[0].arguments[1].context.claimed, { prompt_bundle_hash: "ab".repeat(32) });
  assert.throws(() => node.client({ promptHash: "v1" }), /promptHash/);
});
