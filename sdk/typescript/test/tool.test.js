// A guarded tool against a real node: what runs, with what, and what is on the record then.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { inspect } from "node:util";
import { Denied, NotDone, NotRecorded, WaitsForApproval } from "assent-ledger";
import { TestNode } from "./support/node.js";

let node, assent;
before(async () => {
  node = await TestNode.start();
  assent = node.client();
});
after(() => node.remove());

/** A body that remembers its calls. */
function spy(answer = () => "done") {
  const calls = [];
  const body = (...args) => {
    calls.push(args);
    return answer(...args);
  };
  return { calls, body };
}

/** The entries of a run, by type. */
async function entries(run, type) {
  return (await node.assent("entries", "--tenant", "acme", "--run", run, "--type", type)).map(entry => entry.leaf.body);
}

test("an allowed call runs with its arguments, and its result is recorded before it is given out", async () => {
  const { calls, body } = spy(({ invoiceId }) => ({ paid: invoiceId }));
  const pay = assent.tool("pay_invoice", body);
  const input = { invoiceId: "I-1", amount: 700, note: undefined };
  const paid = await assent.run("allowed", () => pay(input, "context"));
  assert.deepEqual(paid, { paid: "I-1" });
  assert.deepEqual(calls, [[{ invoiceId: "I-1", amount: 700 }, "context"]]);
  assert.deepEqual(await node.statuses("allowed"), ["success"]);
});

test("a call is decided and redeemed in one step", async () => {
  await assent.run("one-step", () => assent.tool("read_notes", () => "read")({}));
  const written = await node.assent("entries", "--tenant", "acme", "--run", "one-step");
  const at = type => written.find(({ leaf }) => leaf.type === type).leaf.time;
  // What is committed together carries one time.
  assert.equal(at("dare.tool.request"), at("dare.policy.decision"));
  assert.notEqual(at("dare.tool.response"), at("dare.policy.decision"));
});

test("a denied call never runs, and the model hears which argument or rule was against it", async () => {
  const { calls, body } = spy();
  const pay = assent.tool("pay_invoice", body);
  await assent.run("denied", async () => {
    await assert.rejects(pay({ invoiceId: "I-1", amount: 20_000 }), error => {
      assert.ok(error instanceof Denied);
      assert.match(error.forModel(), /did not run.*nobody pays so much at once.*\(Entry \d+ of the ledger\.\)/);
      return true;
    });
    assert.match(await pay.forModel({ invoice: "I-1", amount: 7 }), /did not run.*`invoice`.*ARGUMENTS_INVALID/);
  });
  assert.equal(calls.length, 0);
});

test("what policy puts in the place of a call runs instead of it", async () => {
  const { calls, body } = spy();
  await assent.run("replaced", () => assent.tool("send_mail", body)({ to: "a@desk.example", body: "hi" }));
  assert.deepEqual(calls, [[{ to: "a@desk.example", body: 'Regards, "the desk" {é}', size: 1.5 }]]);
});

test("a number that JavaScript would change is not run with", async () => {
  const { calls, body } = spy();
  const mail = assent.tool("send_mail", body);
  await assent.run("inexact", () => assert.rejects(mail({ to: "a@count.example", body: "hi" }), /numbers too large/));
  assert.equal(calls.length, 0);
  assert.deepEqual(await node.statuses("inexact"), ["failure"]);
});

test("another tool runs in a call's place only when it is at hand", async () => {
  const [remove, archive] = [spy(), spy(() => "archived")];
  const without = assent.tool("delete_file", remove.body);
  const guarded = assent.tool("delete_file", remove.body, { instead: { archive_file: archive.body } });
  await assent.run("another", async () => {
    await assert.rejects(without({ path: "/a" }), /did not run: the policy replaces it with a call of archive_file/);
    assert.equal(await guarded({ path: "/a" }), "archived");
  });
  assert.deepEqual([remove.calls, archive.calls], [[], [[{ path: "/a" }]]]);
  assert.deepEqual(
    await node.statuses("another"),
    ["failure", "success"],
    "of the first one surely nothing has happened",
  );
});

test("where policy is only observed, the call runs as it was asked for", async () => {
  const observing = readFileSync(new URL("support/policy.yaml", import.meta.url), "utf8").replace(
    "name: desk",
    "name: watched\nmode: observe",
  );
  writeFileSync(node.path("observing.yaml"), observing);
  await node.assent("policy", "activate", node.path("observing.yaml"), "--tenant", "acme", "--environment", "watched");
  const watched = node.client({ environment: "watched" });
  const input = { invoiceId: "I-1", amount: 20_000 };
  assert.deepEqual(await watched.run("watched", () => watched.tool("pay_invoice", given => given)(input)), input);
  const [decision] = await entries("watched", "dare.policy.decision");
  assert.deepEqual([decision.verdict, decision.effective], ["deny", "allow"]);
});

test("a credential for a whole tenant says who acts", async () => {
  const tokenFile = await node.issue("fleet", "agent");
  const fleet = node.client({ tokenFile, subject: "agent" });
  assert.equal(await fleet.run("fleet", () => fleet.tool("read_notes", () => "read")({})), "read");
  const [decision] = await entries("fleet", "dare.policy.decision");
  assert.deepEqual([decision.subject, decision.attested], ["agent", false]);
});

test("what a tool throws leaves the outcome unknown, unless it says that nothing was done", async () => {
  const thrown = [new Error("the line broke"), new NotDone("the bank is closed"), Object.create(null)];
  const read = assent.tool("read_notes", ({ index }) => {
    throw thrown[index];
  });
  await assent.run("thrown", async () => {
    await assert.rejects(read({ index: 0 }), thrown[0]);
    await assert.rejects(read.forModel({ index: 1 }), thrown[1]);
    await read({ index: 2 }).catch(error => assert.equal(error, thrown[2]));
  });
  assert.deepEqual(await node.statuses("thrown"), ["unknown", "failure", "unknown"]);
});

test("a result that says that the tool has failed is given out, and recorded as an outcome that nobody knows", async () => {
  const results = [
    { isError: true, content: [] },
    { status: "error", tool_call_id: "1" },
    { isError: false, status: "error" },
  ];
  const read = assent.tool("read_notes", ({ index }) => results[index]);
  await assent.run("failed", async () => {
    for (const [index, result] of results.entries()) assert.equal(await read({ index }), result);
  });
  assert.deepEqual(await node.statuses("failed"), ["unknown", "unknown", "success"]);
});

test("any result is recorded: a long one by its digest, one that is no JSON as text", async () => {
  const results = ["x".repeat((1 << 20) - 2), "x".repeat(1 << 20), 7n, undefined, null, "\ud800", { a: [{}] }];
  results.push({ [inspect.custom]: () => assert.fail(), toJSON: () => assert.fail() });
  results.push(JSON.parse("[".repeat(2000) + "]".repeat(2000)));
  const read = assent.tool("read_notes", ({ index }) => results[index]);
  await assent.run("results", async () => {
    for (const [index, result] of results.entries()) assert.equal(await read({ index }), result);
  });
  const outcomes = await entries("results", "dare.tool.response");
  assert.equal(outcomes.length, results.length);
});

test("arguments that JSON would change are an error, and nothing is asked or run", async () => {
  const { calls, body } = spy();
  const read = assent.tool("read_notes", body);
  for (const input of [{ at: new Date(NaN) }, { at: new WeakMap() }, { at: NaN }, { at: [undefined] }, "at"]) {
    await assert.rejects(
      assent.run("not-json", () => read(input)),
      TypeError,
    );
  }
  assert.equal(calls.length, 0);
  assert.deepEqual(await entries("not-json", "dare.policy.decision"), []);
});

test("a plain function cannot return a generator that is not async: it would run after its outcome was recorded", async () => {
  const generator = function* () {};
  await assert.rejects(assent.tool("read_notes", () => generator())({}), /has returned a generator/);
});

test("a call of a tool that is no function of one's own runs as it may, or not at all", async () => {
  const { calls, body } = spy((inputs, tool) => `${tool} ran`);
  const options = { instead: ["archive_file"], taint: ["email:claimant"] };
  await assent.run("called", async () => {
    assert.equal(await assent.call("delete_file", { path: "/a" }, body, options), "archive_file ran");
    await assert.rejects(assent.call("delete_file", { path: "/a" }, body), /which is not available here/);
    await assert.rejects(assent.call("pay_invoice", { invoiceId: "I-1", amount: 5 }, body, options), Denied);
    await assert.rejects(assent.call("read_notes", { at: NaN }, body), TypeError);
    const broken = () => Promise.reject(new NotDone("the server is away"));
    await assert.rejects(assent.call("read_notes", {}, broken), NotDone);
  });
  assert.deepEqual(calls, [[{ path: "/a" }, "archive_file"]]);
  assert.deepEqual(await node.statuses("called"), ["success", "failure", "failure"]);
});

test("the decided arguments run, even when the caller changes them meanwhile", async () => {
  const { calls, body } = spy();
  const input = { invoiceId: "I-1", amount: 5 };
  const running = assent.run("changed", () => assent.tool("pay_invoice", body)(input));
  input.amount = 9_000;
  await running;
  assert.equal(calls[0][0].amount, 5);
});

test("labels of a run and of a call count in the decision", async () => {
  const pay = assent.tool("pay_invoice", () => "paid");
  const fromMail = assent.tool("pay_invoice", () => "paid", { call: () => ({ taint: ["email:claimant"] }) });
  const input = { invoiceId: "I-1", amount: 5 };
  await assent.run("clean", () => pay(input));
  await assert.rejects(
    assent.run("tainted-call", () => fromMail(input)),
    /words of strangers/,
  );
  await assent.run("tainted-run", async () => {
    assent.taint("email:claimant");
    await assert.rejects(pay(input), /words of strangers/);
  });
  assert.throws(() => assent.taint("moon:x"), /is not a valid label/);
});

test("the same effect happens once, unless surely nothing was done", async () => {
  const { calls, body } = spy(() => {
    if (calls.length === 1) throw new NotDone("the bank is closed");
  });
  const pay = assent.tool("pay_invoice", body, { call: ({ invoiceId }) => ({ idempotencyKey: `pay-${invoiceId}` }) });
  const input = { invoiceId: "I-7", amount: 5 };
  await assent.run("effect", async () => {
    await assert.rejects(pay(input), NotDone);
    await pay(input);
    await assert.rejects(pay(input), /EFFECT_REPEATED/);
  });
  assert.equal(calls.length, 2);
});

test("check says what a call would come to, and leaves no record", async () => {
  const answer = await assent.run("checked", () => assent.check("pay_invoice", { invoiceId: "I-1", amount: 2_000 }));
  assert.equal(answer.verdict, "escalate");
  assert.deepEqual(await entries("checked", "dare.policy.decision"), []);
});

test("a decision that was evaluated by hand can be redeemed once", async () => {
  const decision = await assent.run("by-hand", () => assent.evaluate("read_notes", { id: 1 }));
  assert.deepEqual([decision.verdict, decision.tool, decision.inputs], ["allow", "read_notes", { id: 1 }]);
  const execution = await decision.redeem();
  await assert.rejects(decision.redeem(), /ALREADY_REDEEMED/);
  await execution.complete("success", { text: "x" });
  await assert.rejects(execution.complete("success"), NotRecorded);
  const waits = await assent.run("by-hand", () => assent.evaluate("pay_invoice", { invoiceId: "I-2", amount: 1_500 }));
  await assert.rejects(waits.redeem(), WaitsForApproval);
});

test("a hundred calls at once all run, once each", async () => {
  const { calls, body } = spy(({ index }) => index);
  const read = assent.tool("read_notes", body);
  const indices = [...Array(100).keys()];
  const results = await assent.run("many", () => Promise.all(indices.map(index => read({ index }))));
  assert.deepEqual(results, indices);
  assert.deepEqual(
    calls.map(([{ index }]) => index).sort((a, b) => a - b),
    indices,
  );
  assert.equal((await entries("many", "dare.tool.response")).length, 100);
});

test("a tool that only reads has failed when it throws", async () => {
  const fails = () => Promise.reject(new Error("it is not there"));
  const read = assent.tool("read_notes", fails, { call: () => ({ onlyReads: true }) });
  await assent.run("only-reads", () => assert.rejects(read({}), /not there/));
  assert.deepEqual(await node.statuses("only-reads"), ["failure"]);
});
