// Runs are recorded on a real node, and replayed.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Denied, Recording, ReplayDifference, SigningKey } from "assent-ledger";
import { Ledger } from "../dist/ledger.js";
import { TestNode } from "./support/node.js";

let node, assent;
before(async () => {
  node = await TestNode.start();
  assent = node.client();
});
after(() => node.remove());

async function client(subject, role) {
  await node.assent("principal", "register", subject, "--tenant", "acme");
  return node.client({ tokenFile: await node.issue(subject, role, "--subject", subject) });
}

class Busy extends Error {
  constructor(retryAfter) {
    super(`busy for ${retryAfter}`);
    this.retryAfter = retryAfter;
  }
}

test("the agent sees what it saw, and nothing runs or is recorded", async () => {
  const ran = [];
  const read = async ({ what }) => {
    ran.push(what);
    if (what === "busy") throw new Busy(3);
    await assent.memory("notes").write("inner", 1);
    return new Date(0);
  };
  const notes = assent.tool("read_notes", read, { revive: json => new Date(json) });
  const rows = assent.tool("read_notes", async function* () {
    yield* [ran.push("rows"), 2];
  });
  const pay = assent.tool("pay_invoice", ({ amount }) => ran.push(amount));
  const agent = async approves => {
    await assent.run("seen").model("scripted", { version: "1", seed: 0 });
    const seen = [await notes({ what: "date" }), await pay.forModel({ invoiceId: "I", amount: 20000 })];
    for await (const row of rows({})) seen.push(row);
    const waits = await pay({ invoiceId: "I", amount: 2000 }).catch(error => error);
    if (approves) await node.approve(waits.approvalId);
    seen.push(await waits.wait(), await pay({ invoiceId: "I", amount: 2000 }));
    return [...seen, await notes({ what: "busy" }).catch(error => error instanceof Busy && error.retryAfter)];
  };
  const seen = await assent.run("seen", () => agent(true));
  assert.equal(seen.at(-1), 3);
  const entries = await node.callersEntries();
  ran.length = 0;
  (await assent.recording("seen")).save(node.path("run.json"));
  const saved = Recording.load(node.path("run.json"));
  assert.deepEqual(saved.model, { model_id: "scripted", model_version: "1", seed: 0 });
  for (const run of ["seen", saved])
    assert.deepEqual(await assent.replay(run, () => agent(false), { errors: [Busy] }), seen);
  await assert.rejects(
    assent.replay(saved, () => agent(false)),
    /list the class Busy/,
  );
  await assert.rejects(assent.replay(saved, agent, { error: [Busy] }), /has no option error/);
  assert.deepEqual([ran, await node.callersEntries()], [[], entries]);
});

test("a difference is thrown although the agent swallows it, and no tool runs afterwards", async () => {
  const ran = [];
  const read = assent.tool("read_notes", ({ key }) => ran.push(key));
  const swallowing = async (...keys) => {
    for (const key of keys) await read({ key }).catch(() => undefined);
  };
  await assent.run("sticky", () => swallowing(1, 2));
  for (const [keys, text] of [
    [[1, 3, 2], /different key/],
    [[1], /did not make/],
    [[1, 2, 2], /extra/],
    [[2, 1], /later/],
  ]) {
    await assert.rejects(
      assent.replay("sticky", () => swallowing(...keys), { waitMs: 20 }),
      error => error instanceof ReplayDifference && text.test(error.message),
    );
  }
  const order = [];
  const parallel = () => Promise.all([2, 1].map(key => read({ key }).then(() => order.push(key))));
  await assent.replay("sticky", parallel, { waitMs: 60_000 });
  assert.deepEqual(order, [1, 2]);

  let start, late;
  const started = () => new Promise(resolve => (start = resolve));
  const outside = started().then(() => swallowing(1));
  await assert.rejects(
    assent.replay("sticky", () => (start(), outside)),
    /outside the open replay/,
  );
  await assent.replay("sticky", () => ((late = started().then(() => read({ key: 9 }))), swallowing(2, 1)), {
    ordered: false,
  });
  start();
  await assert.rejects(late, /has ended/);
  assert.deepEqual(ran, [1, 2]);
});

test("a result that cannot be served is named", async () => {
  const results = { ResultTooLarge: "x".repeat(1 << 20), ResultNotJson: new Map(), ResultErased: "secret" };
  for (const [name, result] of Object.entries(results)) {
    const read = assent.tool("read_notes", () => result);
    await assent.run(name, () => read({}));
    if (name === "ResultErased") {
      const [{ leaf }] = await node.assent(
        "entries",
        "--tenant",
        "acme",
        "--run",
        name,
        "--type",
        "dare.tool.response",
      );
      await node.assent(
        "--token-file",
        node.path("tom.token"),
        "payload",
        "erase",
        "--commitment",
        leaf.payloads[0].commitment,
        "--tenant",
        "acme",
        "--seq",
        leaf.seq,
        "--yes",
      );
    }
    await assert.rejects(
      assent.replay(name, () => read({})),
      { name },
    );
  }
});

test("memory, retrieval and sent messages are replayed with their options", async () => {
  const key = SigningKey.create("k1", node.path("key"));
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
  const [notes, poisoned, withheld, decisions] = [assent.memory("notes"), "https://example.com/a b?c=1", [], []];
  const written = await assent.run("ingest", () =>
    notes.write(poisoned, "page", { labels: ["web:example.com"], external: true }),
  );
  assert.ok(written.quarantined);
  const store = [...[poisoned, ...Array(70).keys()].map(id => ({ id })), { text: "no id" }];
  const search = notes.retriever(() => [...store], { onWithheld: each => withheld.push(each) });
  const unhook = assent.onDecision(({ name, verdict }) => decisions.push(`${name} ${verdict}`));
  const agent = async (ttlSeconds = 60, messageTtl = 30) => [
    await notes.write("a key", { a: 1 }, { ttlSeconds }),
    await notes.read("a key"),
    await notes.forget("a key"),
    await notes.read("a key"),
    await search("q"),
    await assent.messages(key).send("agent", { hello: "é" }, { ttlSeconds: messageTtl }),
  ];
  const seen = await assent.run("memory", agent);
  unhook();
  assert.deepEqual(seen.slice(1, 5), [{ a: 1 }, true, undefined, store.slice(1)]);
  assert.deepEqual(
    [decisions[0], withheld],
    ["memory write allow", [{ key: notes.key(poisoned), reason: "MEMORY_QUARANTINED" }]],
  );
  store.length = 0;
  assert.deepEqual(await assent.replay("memory", () => agent()), seen);
  for (const changed of [[61], [60, 31]])
    await assert.rejects(
      assent.replay("memory", () => agent(...changed)),
      /different ttl_seconds/,
    );
  await assert.rejects(notes.write("k", 1, { ttl: 5 }), /has no option ttl/);
  await assert.rejects(assent.messages().read(999_999), { name: "InvalidMessage", message: /no entry 999999/ });
});

test("a delegated capability is used and revoked, and a reporter signals", async () => {
  const [helper, outcomes] = [await client("helper", "agent"), []];
  helper.onOutcome(({ name, status, output }) => outcomes.push([name, status, output]));
  const delegate = () => assent.leases.delegate("helper", "notes", ["read"], { calls: 5, seconds: 60 });
  const use = () => helper.onBehalfOf("agent", () => helper.call("read_notes", {}, () => 7));
  const lease = await assent.run("plan", delegate);
  assert.match(lease.expires, /^2\d{3}-\d\d-\d\dT[\d:]{8}\.\d{6}Z$/);
  assert.equal(await use(), 7);
  await assent.run("plan", () => assent.leases.revoke(lease));
  await assert.rejects(use(), Denied);
  assert.deepEqual(outcomes, [["read_notes", "success", 7]]);
  await assent.replay("plan", async () => assent.leases.revoke(await delegate()));

  await (await client("monitor", "reporter")).signal({ subject: "helper", risk: 0.25 });
  const [{ leaf }] = await node.assent("entries", "--tenant", "acme", "--type", "assent.signal.reported");
  assert.deepEqual([leaf.body.name, leaf.body.risk_milli], ["helper", 250]);
});

test("an application event is recorded once, and a list in order", async () => {
  const recorder = await client("deployer", "recorder");
  const event = { type: "deploy.finished", id: "d-1", endUser: 7, time: new Date(0), data: { version: 3 } };
  const first = await recorder.record(event);
  const cloud = { specversion: "1.0", type: "b", source: "/s", id: "1", subject: "x" };
  const [again, second] = await recorder.recordAll([event, cloud]);
  assert.deepEqual([first.replayed, again.replayed, again.seq, second.replayed], [false, true, first.seq, false]);
  const [one, two] = [first, second].map(({ receipt }) => JSON.parse(JSON.parse(receipt).leaf));
  assert.deepEqual(one.body, { id: "d-1", time: "1970-01-01T00:00:00.000000Z", type: "deploy.finished" });
  assert.deepEqual([one.payloads.map(({ role }) => role), two.body.target], [["data", "end_user"], "x"]);
  await assert.rejects(recorder.record({ ...event, data: { version: 4 } }), /other content/);
  await assert.rejects(recorder.record({ type: "a", version: 3 }), /put the rest in data/);
});

test("a call parallel to a tool with many inner calls is replayed", async () => {
  const many = assent.tool("read_notes", async (_, other) => {
    for (let key = 0; key < 20; key++) await assent.memory("notes").write(`many-${key}`, key);
    await other;
  });
  const agent = () => {
    let finish;
    const first = many({}, new Promise(resolve => (finish = resolve)));
    return Promise.all([first, assent.call("read_notes", { other: 1 }, () => 7).finally(finish)]);
  };
  assert.deepEqual(await assent.run("many", agent), [undefined, 7]);
  assert.deepEqual(await assent.replay("many", agent), [undefined, 7]);
});

test("an unknown option of an older method gives a warning", async () => {
  const warned = new Promise(resolve => process.once("warning", resolve));
  assent.tool("read_notes", () => 1, { only_reads: true });
  assert.match((await warned).message, /has no option only_reads/);
});

test("a run with expired entries has no recording", async t => {
  const get = Ledger.prototype.get;
  await assent.run("expiring", () => assent.call("read_notes", { id: 1 }, () => "ran"));
  t.mock.method(Ledger.prototype, "get", async function (...request) {
    return { answer: { ...(await get.apply(this, request)).answer, omits_expired: true } };
  });
  await assert.rejects(assent.recording("expiring"), /have expired/);
});
