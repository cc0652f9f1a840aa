// Each framework's agent, in processes of its own, against a real node: what its tool has done, and what is on the record of it.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { TestNode } from "../../../../sdk/typescript/test/support/node.js";

const AGENTS = ["ai-sdk", "ai-sdk-mcp", "langchain", "langchain-middleware", "openai-agents"];
const PAID = "The invoice is paid.";
const NOT_PAID = "The invoice could not be paid.";
const WAITS = "Somebody has to approve it.";

const path = name => fileURLToPath(new URL(name, import.meta.url));
let node;
before(async () => {
  node = await TestNode.start(path("../policy.yaml"));
});
after(() => node.remove());

/** Runs all agents at once, each with its own invoice. `first` is what the model asks for, in JSON. */
async function run(first, env = {}) {
  const runs = AGENTS.map(async agent => {
    const call = `{"invoiceId": "${agent}", ${first}}`;
    const options = { env: { ...node.env, ...env }, timeout: 120_000 };
    const process = promisify(execFile)("node", [path(`../build/${agent}.js`), call], options);
    const { stdout, stderr } = await process.catch(error => error);
    const paid = `${stdout}${stderr}`.match(/(?<=^paying )\d+/gm) ?? [];
    return [agent, { paid: paid.map(Number), said: stdout.trim().split("\n").at(-1) }];
  });
  return Object.fromEntries(await Promise.all(runs));
}

const seen = {};

/** What has come onto the record of each agent's run since this was last asked. */
async function recorded() {
  const records = AGENTS.map(async agent => {
    const entries = await node.assent("entries", "--tenant", "acme", "--run", `${agent}-1`);
    const fresh = entries.slice(seen[agent] ?? 0);
    seen[agent] = entries.length;
    const words = fresh.map(({ leaf: { type, body } }) => {
      if (type === "dare.policy.decision") return body.verdict;
      if (type === "dare.tool.request") return "redeemed";
      return type === "dare.tool.response" ? body.status : [];
    });
    return [agent, words.flat().join(" ")];
  });
  return Object.fromEntries(await Promise.all(records));
}

const each = value => Object.fromEntries(AGENTS.map(agent => [agent, value]));

test("a denied call never runs, and the model repairs it from what it is told", async () => {
  assert.deepEqual(await run('"amount": 20000'), each({ paid: [700], said: PAID }));
  assert.deepEqual(await recorded(), each("deny allow redeemed success"));
});

test("an approval that was given while the process was down is used when a new one asks the same, once", async () => {
  const first = '"amount": 2000';
  assert.deepEqual(await run(first), each({ paid: [], said: WAITS }));
  assert.deepEqual(await recorded(), each("escalate"));
  const pending = await node.assent("approval", "list", "--tenant", "acme", "--status", "pending");
  assert.equal(pending.length, AGENTS.length);
  for (const { approval_id } of pending) await node.approve(approval_id);
  assert.deepEqual(await recorded(), each(""));

  assert.deepEqual(await run(first), each({ paid: [2000], said: PAID }));
  assert.deepEqual(await recorded(), each("allow redeemed success"));
  assert.deepEqual(await run(first), each({ paid: [], said: WAITS }));
  assert.deepEqual(await recorded(), each("escalate"));
});

test("arguments that are no JSON run nothing", async () => {
  // Half a character: only the ledger sees it.
  const half = '"amount": 700, "invoiceId": "\\ud800"';
  assert.deepEqual(await run(half), each({ paid: [], said: NOT_PAID }));
  assert.deepEqual(await recorded(), each("deny"));
  // Infinity: refused by the framework or the guard, or sent as null.
  for (const { paid } of Object.values(await run('"amount": 1e999'))) assert.deepEqual(paid, []);
  for (const record of Object.values(await recorded())) assert.match(record, /^(deny)?$/);
});

test("a token that cannot be read, or that the ledger does not know, runs nothing", async () => {
  const ASSENT_TOKEN_FILE = node.path("unknown.token");
  for (const { paid } of Object.values(await run('"amount": 700', { ASSENT_TOKEN_FILE }))) assert.deepEqual(paid, []);
  writeFileSync(ASSENT_TOKEN_FILE, `${"0".repeat(64)}\n`, { mode: 0o600 });
  assert.deepEqual(await run('"amount": 700', { ASSENT_TOKEN_FILE }), each({ paid: [], said: NOT_PAID }));
  assert.deepEqual(await recorded(), each(""));
});

test("without the ledger no agent's tool runs, and its model is told", async () => {
  await node.sleep();
  assert.deepEqual(await run('"amount": 700'), each({ paid: [], said: NOT_PAID }));
  await node.wake();
  assert.deepEqual(await recorded(), each(""));
});
