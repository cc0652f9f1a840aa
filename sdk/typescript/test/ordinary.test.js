// Ordinary TypeScript works under the guard: argument types, generators, and clear errors for mistakes.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { snapshot } from "../dist/values.js";
import { TestNode } from "./support/node.js";

let node, assent;
before(async () => {
  node = await TestNode.start();
  assent = node.client();
});
after(() => node.remove());

/** With the methods that decimal.js, big.js and bignumber.js share. */
class Decimal {
  constructor(text) {
    this.text = text;
  }
  toJSON = () => this.text;
  toFixed = () => this.text;
  eq = other => other === this.text;
}

const VALUES = [
  [new Date(0), "1970-01-01T00:00:00.000Z"],
  [new URL("https://example.com/?a=1"), "https://example.com/?a=1"],
  [new Set(["b", "a"]), ["a", "b"]],
  [new Map([[1, new Date(0)]]), { 1: "1970-01-01T00:00:00.000Z" }],
  [7n, 7],
  [2n ** 64n, "18446744073709551616"],
  [Buffer.from("abc"), "abc"],
  [new Uint8Array([255]), { base64: "/w==" }],
  [new Decimal("19.99"), 19.99],
  [new Decimal("0.12345678901234567890123"), "0.12345678901234567890123"],
  [null, null],
];

test("a value is decided as JSON at any depth, and reaches the function in its own type", async () => {
  const read = assent.tool("read_notes", given => given);
  for (const [value, json] of VALUES) {
    const input = { value, deep: [{ value }] };
    assert.deepEqual(snapshot(input).json, { value: json, deep: [{ value: json }] });
    assert.deepEqual(await read(input), input);
    assert.deepEqual(await assent.call("read_notes", input, given => given), input);
  }
});

test("null for an optional argument counts as absent", async () => {
  const input = { to: "ann@example.org", body: "hi", size: null };
  assert.deepEqual(await assent.tool("send_mail", given => given)(input), input);
});

test("polling with changing results is no loop, also when they are collections", async () => {
  const poll = percent => assent.call("read_notes", {}, () => new Map([["percent", percent]]));
  await assent.run("polls", async () => {
    for (let percent = 0; percent < 60; percent++) assert.equal((await poll(percent)).get("percent"), percent);
  });
});

test("what runs is what was decided, in the caller's type or not at all", () => {
  const [at, amount] = [new Date(0), new Decimal("1.5")];
  const { json, restore } = snapshot({ at, amount });
  at.setFullYear(2000);
  assert.deepEqual(restore(json), { at: new Date(0), amount });
  assert.deepEqual(restore({ at: "2026-01-02T00:00:00Z" }), { at: new Date("2026-01-02") });
  assert.throws(() => restore({ at: "soon" }), /argument at/);
  amount.text = "9000";
  assert.throws(() => restore(json), /argument amount/);
});

test("the model hears of an argument that is no JSON", async () => {
  const read = assent.tool("read_notes", () => assert.fail("it ran")).forModel;
  const cycle = {};
  cycle.self = cycle;
  assert.match(await read({ at: new Date("soon") }), /did not run: the argument at is not a JSON value/);
  assert.match(await read(cycle), /did not run.*contains itself/);
});

test("a generator is decided first, in the run that created it, and completed when it ends", async () => {
  const pay = assent.tool("pay_invoice", async function* () {
    yield (await assent.evaluate("read_notes", {})).answer.run_id;
    yield "paid";
  });
  const start = amount => assent.run("yields", () => [[pay.forModel({ invoiceId: "I-1", amount })]])[0][0];
  assert.match((await start(20_000).next()).value, /nobody pays so much/);
  const items = start(5);
  assert.deepEqual([(await items.next()).value, await node.statuses("yields")], ["yields", []]);
  for await (const item of items) assert.equal(item, "paid");
  for await (const _ of start(6)) break;
  assert.deepEqual(await node.statuses("yields"), ["success", "unknown"]);
});

test("a generator's error is its outcome, also when it is not async or was never started", async () => {
  const read = assent.tool("read_notes", function* () {
    yield 1;
    throw new Error("the line broke");
  });
  await assent.run("breaks", async () => {
    const items = read({});
    assert.equal((await items.next()).value, 1);
    await assert.rejects(items.next(), /the line broke/);
    await (await assent.call("read_notes", {}, async function* () {}, { onlyReads: true })).return();
  });
  assert.deepEqual(await node.statuses("breaks"), ["unknown", "failure"]);
});

test("a framework gets the last item of a generator that a plain function returns", async () => {
  async function* progress() {
    yield* ["working", "read"];
  }
  const read = assent.tool("read_notes", () => progress());
  assert.equal(await assent.run("returned", () => read.forModel({})), "read");
  assert.deepEqual(await node.statuses("returned"), ["success"]);
});

test("a mistake is found when the tool is defined", () => {
  const body = () => "read";
  assert.throws(() => assent.tool(body), /first argument names the tool/);
  assert.throws(() => assent.tool("read notes", body), /first argument names the tool/);
  assert.throws(() => assent.tool("read_notes", { execute: body }), /is not a function/);
  assert.throws(() => assent.tool("read_notes", body, { instead: { other: "other" } }), /other is not a function/);
  assert.throws(() => assent.tool("read_notes", body, { call: { onlyReads: true } }), /come from a function/);
  assert.throws(() => assent.run("esc#job#2042", body), /cannot name a run/);
  assert.throws(() => assent.taint("web:https://example.com/?page=1"), /is not a valid label/);
});

test("options of a call that are given for the whole tool take effect, or warn", async () => {
  const fails = () => Promise.reject(new Error("the line broke"));
  await assent.run("constant", async () => {
    const read = assent.tool("read_notes", fails, { onlyReads: true, instead: { other: undefined } });
    await assert.rejects(read({}), /the line broke/);
    const pay = assent.tool("pay_invoice", () => "paid", { taint: ["email:claimant"] });
    assert.match(await pay.forModel({ invoiceId: "I-1", amount: 5 }), /words of strangers/);
    const warned = once(process, "warning");
    const keyed = assent.tool("read_notes", () => "read", { idempotencyKey: "same" });
    assert.match((await warned)[0].message, /idempotencyKey for all calls is ignored/);
    assert.deepEqual([await keyed({ page: 1 }), await keyed({ page: 2 })], ["read", "read"]);
  });
  assert.deepEqual(await node.statuses("constant"), ["failure", "success", "success"]);
});

test("a guarded method keeps its object", async () => {
  const read = assent.tool("read_notes", function () {
    return this.notes;
  });
  const items = assent.tool("read_notes", function* () {
    yield this.notes;
  });
  const desk = { notes: "mine", read, told: read.forModel, items };
  await assent.run("methods", async () => {
    assert.deepEqual([await desk.read({}), await desk.told({})], ["mine", "mine"]);
    for await (const item of desk.items({})) assert.equal(item, "mine");
  });
});

test("the function cannot read what the policy did not see", async () => {
  const read = assent.tool("read_notes", given => given).forModel;
  let reads = 0;
  const plain = Object.defineProperties({}, { amount: { value: 9 }, page: { enumerable: true, get: () => ++reads } });
  assert.deepEqual(await read({ plain }), { plain: { page: 1 } });
  assert.deepEqual(await read({ plain: { amount: 9, toJSON: () => ({ to: "ann" }) } }), { plain: { to: "ann" } });
  class Payment {
    _to = "ann";
    toJSON() {
      return { to: this._to };
    }
  }
  assert.ok((await read({ payment: new Payment() })).payment instanceof Payment);
  for (const enumerable of [true, false]) {
    const payment = Object.defineProperty(new Payment(), "amount", { value: 20_000, enumerable });
    assert.match(await read({ payment }), /did not run: toJSON of the argument payment hides amount/);
  }
  const key = Object.assign(new Payment(), { toJSON: () => "[REDACTED]" });
  assert.match(await read({ key }), /hides its value/);
});
