// Which failure a call reports at its deadline. The clock and the transport are mocks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Batcher } from "../dist/batching.js";
import { NoResponse } from "../dist/https.js";
import { Ledger } from "../dist/ledger.js";

test("a refusal is reported if no time is left to reconnect", async t => {
  const full = { status: 503, text: '{"code":"SPAN_FULL","write":"not-accepted","message":"full"}' };
  const behind = { ...full, text: full.text.replace("SPAN_FULL", "BEHIND") };
  const expired = new DOMException("expired", "TimeoutError");
  const [unsent, sent] = [new NoResponse(expired, false), new NoResponse(expired, true)];
  const down = new NoResponse(Object.assign(new Error("down"), { code: "ECONNREFUSED" }), false);
  let now = 0;
  t.mock.method(Date, "now", () => now);
  const send = t.mock.method(Batcher.prototype, "send");
  for (const [attempts, code, write] of [
    [[full, unsent], "SPAN_FULL", "not-accepted"],
    [[sent, full, unsent], "SPAN_FULL", "outcome-unknown"],
    [[full, sent], "NO_ANSWER", "outcome-unknown"],
    [[behind, unsent], "NO_ANSWER", "not-accepted"],
    [[full, down], "ECONNREFUSED", "not-accepted"],
    [[full, down, unsent], "NO_ANSWER", "not-accepted"],
  ]) {
    send.mock.mockImplementation(async ({ until }) => {
      const result = attempts.shift();
      if (attempts.length === 0) now = until;
      if (result instanceof Error) throw result;
      return result;
    });
    const ledger = new Ledger(async () => ({ addresses: [], token: "token" }), 60_000);
    await assert.rejects(ledger.ask("/v1/evaluate", {}), { code, write });
  }
});
