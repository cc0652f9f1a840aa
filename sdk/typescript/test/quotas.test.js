// A call waits for a quota if its deadline allows, and otherwise fails with the quota's name. An outcome is always recorded.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Batcher } from "../dist/batching.js";
import { TestNode } from "./support/node.js";

let node;
before(async () => {
  // A daily quota resets at midnight UTC, which must not pass during these tests.
  const untilMidnight = 86_400_000 - (Date.now() % 86_400_000);
  if (untilMidnight < 60_000) await sleep(untilMidnight);
  node = await TestNode.start();
});
after(() => node.remove());

const quota = (...flags) => node.assent("tenant", "quota", "acme", ...flags);
afterEach(() => quota("--clear", "all"));

/** Collects the HTTP status of each attempt. From 500 on, the SDK leaves the node. */
function watch(t, onStatus = () => {}) {
  const [statuses, send] = [[], Batcher.prototype.send];
  t.mock.method(Batcher.prototype, "send", async function (command) {
    const reply = await send.call(this, command);
    statuses.push(reply.status);
    onStatus(reply.status);
    return reply;
  });
  return statuses;
}

test("batched calls wait for a rate", async t => {
  await quota("--requests-per-second", "5");
  const [assent, statuses, ids] = [node.client({ deadlineMs: 120_000 }), watch(t), [...Array(8).keys()]];
  const read = assent.tool("read_notes", ({ id }) => id);
  assert.deepEqual(await assent.run("rate", () => Promise.all(ids.map(id => read({ id })))), ids);
  assert.deepEqual(new Set(statuses), new Set([200, 429]));
  assert.deepEqual(await node.statuses("rate"), Array(8).fill("success"));
});

test("a long delay fails the next call at once, but not the running one", async t => {
  const [assent, statuses] = [node.client({ deadlineMs: 5_000 }), watch(t)];
  const useUp = assent.tool("read_notes", () => quota("--stored-bytes-per-day", "1"));
  await assent.run("day", async () => {
    await useUp({ id: 1 });
    const refusal = { name: "NotDecided", code: "QUOTA_EXCEEDED", message: /stored_bytes_per_day/ };
    await assert.rejects(useUp({ id: 2 }), refusal);
  });
  // A second refusal is possible in the last seconds of a UTC day.
  assert.ok(statuses.filter(status => status === 429).length <= 2, String(statuses));
  assert.deepEqual(await node.statuses("day"), ["success"]);
});

test("an aborted call stops waiting for a quota", async t => {
  await quota("--stored-bytes-per-day", "1");
  const [assent, controller] = [node.client({ deadlineMs: 2 * 86_400_000 }), new AbortController()];
  watch(t, status => status === 429 && setImmediate(() => controller.abort("stop")));
  const call = assent.call("read_notes", { id: 1 }, assert.fail, { signal: controller.signal });
  assert.equal(await call.catch(String), "stop");
});

test("a limit of 0 is not retried", async t => {
  await quota("--requests-per-second", "0");
  const [assent, statuses] = [node.client({ deadlineMs: 120_000 }), watch(t)];
  await assert.rejects(assent.call("read_notes", { id: 1 }, assert.fail), /retrying cannot help/);
  assert.equal(statuses.filter(status => status === 429).length, 1);
});
