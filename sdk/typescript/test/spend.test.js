// Tools and the real OpenAI and Anthropic clients reserve an estimate and settle their actual usage.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import Anthropic from "@anthropic-ai/sdk";
import { Denied, ReplayError } from "assent-ledger";
import nodeFetch from "node-fetch";
import OpenAI, { AzureOpenAI } from "openai";
import { OpenAIRealtimeWS as BetaRealtimeWS } from "openai/beta/realtime/ws";
import { OpenAIRealtimeWebSocket } from "openai/realtime/websocket";
import { OpenAIRealtimeWS } from "openai/realtime/ws";
import { ResponsesWS } from "openai/resources/responses/ws";
import { apiOf, Exchange } from "../dist/model_usage.js";
import { ModelServer, PRICES, USED } from "./support/model_server.js";
import { TestNode } from "./support/node.js";

const CHAT = { model: "m", messages: [{ role: "user", content: "a secret" }], max_tokens: 50 };
const RESPONSE = { model: "m", input: "a secret", max_output_tokens: 50 };
const [KEPT, FREE] = [["not-observed"], ["failure", 0, 0]];
const EXCEEDED = { name: "Denied", message: /BUDGET_EXCEEDED/ };

let node, assent, server, run;
before(async () => {
  node = await TestNode.start(fileURLToPath(new URL("support/spend.yaml", import.meta.url)));
  assent = node.client({ strict: true });
});
after(() => node.remove());
beforeEach(async () => (server = await new ModelServer().start()));
afterEach(() => server.stop());

/** A test in a run with its own budgets. */
const inRun = (name, body) => test(name, () => assent.run((run = crypto.randomUUID()), body));
const guarded = (Client, options) =>
  assent.guardModel(new Client({ apiKey: "none", baseURL: server.baseURL }), { prices: PRICES, ...options });
const chat = client => client.messages ?? client.chat.completions;
const reserve = tokens => assent.call("call_model", {}, () => "ran", { estimate: { tokens } });

async function bodies(type) {
  const entries = await node.assent("entries", "--tenant", "acme", "--run", run, "--type", type);
  return entries.map(({ leaf }) => leaf.body);
}

/** Each outcome's status, with its tokens and cost if they are known. */
async function used() {
  const outcomes = await bodies("dare.tool.response");
  return outcomes.map(({ status, usage }) => (usage ? [status, +usage.tokens, +usage.cost_micro_usd] : [status]));
}

/** The tokens and cost that each decision has reserved. */
async function reserved() {
  const amount = (effects, id) => +effects.reserved.find(({ budget }) => budget.split("|")[1] === id).amount;
  return (await bodies("dare.policy.decision")).map(({ effects }) => [
    amount(effects, "tokens"),
    amount(effects, "cost"),
  ]);
}

async function all(stream) {
  const items = [];
  for await (const item of await stream) items.push(item);
  return items;
}

/** Waits for an outcome that is recorded in the background. */
const nextOutcome = () => new Promise(resolve => assent.onOutcome(resolve));

inRun("an estimate is reserved until the usage replaces it", async () => {
  const execution = await (await assent.evaluate("call_model", {}, { estimate: { tokens: 6000 } })).redeem();
  await assert.rejects(reserve(6000), EXCEEDED);
  await execution.withUsage({ tokens: 4000 }).complete("success", "done");
  assert.equal(await reserve(6000), "ran");
  await assert.rejects(reserve(1), EXCEEDED);
});

inRun("guarded functions state their usage", async () => {
  const ask = assent.tool("call_model", ({ prompt }) => prompt, {
    call: ({ most }) => ({ estimate: { tokens: most } }),
    usage: text => ({ tokens: text.length }),
  });
  const options = { estimate: { costMicroUsd: 9 }, usage: items => ({ costMicroUsd: items.length }) };
  const stream = assent.tool(
    "call_model",
    async function* () {
      yield* [1, 2];
    },
    options,
  );
  assert.deepEqual([await ask({ prompt: "hello", most: 100 }), await all(stream())], ["hello", [1, 2]]);
  assert.deepEqual((await reserved()).flat(), [100, 0, 0, 9]);
  assert.deepEqual((await used()).flat(), ["success", 5, 0, "success", 0, 2]);
});

inRun("an invalid usage is not read as free", async () => {
  for (const estimate of [{}, { total_tokens: 5 }, { tokens: -1 }, { tokens: undefined }, 5])
    await assert.rejects(assent.call("call_model", {}, assert.fail, { estimate }), TypeError);
  const warning = once(process, "warning");
  await assent.call("call_model", {}, () => ({}), { estimate: { tokens: 10000 }, usage: ({ tokens }) => ({ tokens }) });
  assert.equal((await warning)[0].code, "ASSENT_USAGE_UNKNOWN");
  await assert.rejects(reserve(1), EXCEEDED);
});

inRun("a call that does not start returns its estimate", async () => {
  const controller = new AbortController();
  const unhook = assent.onDecision(() => controller.abort());
  const options = { estimate: { tokens: 10000 }, signal: controller.signal };
  await assert.rejects(assent.call("call_model", {}, assert.fail, options), { name: "AbortError" }).finally(unhook);
  assert.deepEqual(await used(), [FREE]);
});

inRun("every way to call OpenAI is charged", async () => {
  const client = guarded(OpenAI);
  const [{ completions }, { responses }] = [client.chat, client];
  const content = ({ choices }) => choices[0].message.content;
  const answers = [
    content(await completions.create(CHAT)),
    content(await completions.parse(CHAT)),
    (await all(completions.create({ ...CHAT, stream: true }))).map(({ choices }) => choices[0].delta.content).join(""),
    await completions.stream(CHAT).finalContent(),
    await completions.runTools({ ...CHAT, tools: [] }).finalContent(),
    content(await (await completions.create(CHAT).asResponse()).json()),
    (await responses.create(RESPONSE)).output_text,
    (await responses.parse(RESPONSE)).output_text,
    (await responses.stream(RESPONSE).finalResponse()).output[0].content[0].text,
    content(await client.post("/chat/completions", { body: CHAT })),
  ];
  assert.deepEqual(answers, Array(10).fill("héllo"));
  await client.embeddings.create({ model: "m", input: "a secret" });
  assert.deepEqual(await used(), [...Array(10).fill(USED), ["success", 3, 6]]);
});

inRun("every way to call Anthropic is charged", async () => {
  const { messages, beta } = guarded(Anthropic);
  const answers = [
    await messages.create(CHAT),
    await messages.parse(CHAT),
    await beta.messages.create(CHAT),
    await beta.messages.toolRunner({ ...CHAT, tools: [] }),
    await messages.stream(CHAT).finalMessage(),
    await (await messages.create(CHAT).asResponse()).json(),
  ];
  assert.deepEqual(
    answers.map(({ content }) => content[0].text),
    Array(6).fill("héllo"),
  );
  assert.equal((await messages.countTokens(CHAT)).input_tokens, 3);
  assert.deepEqual(await used(), Array(6).fill(USED));
});

for (const Client of [OpenAI, Anthropic]) {
  inRun(`${Client.name}: copies are guarded once`, async () => {
    const client = guarded(Client);
    await chat(client.withOptions({ timeout: 30_000 }).withOptions({})).create(CHAT);
    await chat(client.withOptions({ fetch })).create(CHAT);
    assert.deepEqual(await used(), [USED, USED]);
    assert.throws(() => assent.guardModel(client.withOptions({})), /guarded already/);
  });

  inRun(`${Client.name}: a denial is thrown as it is and not retried`, async () => {
    const [client, large] = [guarded(Client), { ...CHAT, max_tokens: 9000 }];
    await assert.rejects(chat(client).create(large), EXCEEDED);
    await assert.rejects(chat(client).stream(large).done(), error => error.cause instanceof Denied);
    assert.deepEqual([server.requests, (await bodies("dare.policy.decision")).length], [[], 2]);
  });

  inRun(`${Client.name}: each retry is a call`, async () => {
    server.faults = [429, 500];
    await chat(guarded(Client)).create(CHAT);
    const closed = await new ModelServer().start();
    closed.stop();
    const unreachable = guarded(Client).withOptions({ baseURL: closed.baseURL, maxRetries: 0 });
    await assert.rejects(chat(unreachable).create(CHAT), Client.APIConnectionError);
    assert.deepEqual(await used(), [FREE, KEPT, USED, FREE]);
  });

  inRun(`${Client.name}: a stream without its end keeps the reservation`, async () => {
    server.faults = ["break", "stall", "stall", "stall"];
    const create = () => chat(guarded(Client)).create({ ...CHAT, stream: true });
    await Promise.all([nextOutcome(), assert.rejects(all(create()))]);
    const left = nextOutcome();
    for await (const _ of await create()) break;
    await left;
    await Promise.all([nextOutcome(), create().then(stream => stream.controller.abort())]);
    setFlagsFromString("--expose-gc");
    const collecting = setInterval(runInNewContext("gc"), 100);
    await Promise.all([nextOutcome(), create().then(() => undefined)]).finally(() => clearInterval(collecting));
    assert.deepEqual(await used(), Array(4).fill(KEPT));
    const rest = (await reserved()).reduce((rest, [tokens]) => rest - tokens, 10000);
    await assert.rejects(reserve(rest + 1), EXCEEDED);
    assert.equal(await reserve(rest), "ran");
  });

  inRun(`${Client.name}: a client with node-fetch is charged`, async () => {
    const client = guarded(Client).withOptions({ fetch: nodeFetch, maxRetries: 0 });
    const create = () => chat(client).create({ ...CHAT, stream: true });
    // The second response exceeds the buffers of a Node stream.
    server.faults = [undefined, { id: "x".repeat(200_000) }, "break", "stall"];
    assert.match(JSON.stringify(await all(create())), /"hél".*"lo"/);
    assert.equal((await chat(client).create(CHAT)).id.length, 200_000);
    await Promise.all([nextOutcome(), assert.rejects(all(create()))]);
    const left = nextOutcome();
    for await (const _ of await create()) break;
    await left;
    const closed = await new ModelServer().start();
    closed.stop();
    await assert.rejects(chat(client.withOptions({ baseURL: closed.baseURL })).create(CHAT), Client.APIConnectionError);
    assert.deepEqual(await used(), [USED, USED, KEPT, KEPT, FREE]);
  });

  for (const record of [undefined, true]) {
    inRun(`${Client.name}: prompts and answers are ${record ? "recorded on request" : "not recorded"}`, async () => {
      await chat(guarded(Client, { record })).create(CHAT);
      await all(chat(guarded(Client, { record })).create({ ...CHAT, stream: true }));
      const calls = (await assent.recording(run)).calls.map(call => JSON.stringify(call));
      const found = calls.flatMap(call => [call.includes("a secret"), call.includes("héllo")]);
      assert.deepEqual(found, Array(4).fill(Boolean(record)));
    });
  }
}

inRun("concurrent requests cannot overspend together", async () => {
  // Each reserves a little over 2,000 of the 10,000 tokens. The server responds once the other twelve are denied.
  const client = guarded(OpenAI, { extraInputTokens: 2000 });
  let [denials, release] = [0];
  server.faults = Array(4).fill(new Promise(resolve => (release = resolve)));
  const request = () =>
    client.responses.create(RESPONSE).catch(error => error instanceof Denied && ++denials === 12 && release());
  await Promise.all(Array.from({ length: 16 }, request));
  assert.deepEqual([server.requests.length, await used()], [4, Array(4).fill(USED)]);
});

inRun("the caller decides about the usage chunk", async () => {
  const last = async include_usage =>
    (await all(chat(guarded(OpenAI)).create({ ...CHAT, stream: true, stream_options: { include_usage } }))).at(-1);
  assert.deepEqual([(await last(true)).usage.total_tokens, (await last(false)).usage], [67, null]);
  assert.deepEqual(await used(), [USED, KEPT]);
});

inRun("unusual usage", async () => {
  const counts = { input_tokens: 1, output_tokens: 1 };
  const iterations = [
    { type: "compaction", input_tokens: 100, output_tokens: 10 },
    { type: "message", ...counts },
  ];
  server.faults = [{ usage: null }, { usage: { input_tokens: 5 } }, { status: "queued" }];
  while (server.faults.length > 0) await guarded(OpenAI).responses.create(RESPONSE);
  server.faults = [{ usage: { ...counts, iterations } }];
  await guarded(Anthropic).beta.messages.create(CHAT);
  await guarded(OpenAI, { prices: undefined }).responses.create({ ...RESPONSE, model: "any" });
  assert.deepEqual(await used(), [KEPT, KEPT, KEPT, ["success", 112, 312], ["success", 67, 0]]);
});

inRun("the estimate is the size and the most output", async () => {
  const [client, body] = [guarded(OpenAI, { maxOutputTokens: 20, extraInputTokens: 100 }), { ...CHAT, n: 3 }];
  await chat(client).create(body);
  const input = JSON.stringify(body).length + 100;
  assert.deepEqual(await reserved(), [[input + 150, Math.ceil(input * 2.5) + 1500]]);
  await client.responses.create({ model: "m", input: "" });
  assert.deepEqual(
    server.requests.map(request => request.max_output_tokens),
    [undefined, 20],
  );
});

inRun("a request that cannot be metered is not sent", async () => {
  const [client, claude] = [guarded(OpenAI), guarded(Anthropic, { prices: { m: { input: 1, output: 1 } } })];
  await assert.rejects(client.responses.create({ ...RESPONSE, model: "constructor" }), { code: "NO_PRICE" });
  await assert.rejects(claude.messages.create({ ...CHAT, cache_control: { type: "ephemeral" } }), /add cacheWrite/);
  await assert.rejects(client.responses.create({ model: "m", input: "" }), { code: "NO_OUTPUT_LIMIT" });
  await assert.rejects(client.images.generate({ prompt: "" }), { code: "UNMETERED" });
  await assert.rejects(claude.messages.batches.create({ requests: [] }), { code: "UNMETERED" });
  const replaced = guarded(OpenAI, { prices: undefined }).responses.create({ ...RESPONSE, model: "large" });
  await assert.rejects(replaced, /the policy changes the request/);
  assert.deepEqual([server.requests, await used()], [[], [FREE]]);
  assert.throws(() => assent.guardModel({}), /takes a client/);
  assert.throws(() => guarded(OpenAI, { prices: { m: { input: 1 } } }), /the price of m/);
});

inRun("a WebSocket is refused, and the client's key still serves requests", async () => {
  const [{ baseURL }, refused] = [server, { code: "UNMETERED", message: /cannot meter a WebSocket/ }];
  const azure = assent.guardModel(new AzureOpenAI({ apiKey: "none", apiVersion: "1", baseURL }), { prices: PRICES });
  for (const client of [guarded(OpenAI), guarded(OpenAI).withOptions({ apiKey: async () => "none" }), azure]) {
    assert.throws(() => new ResponsesWS(client), refused);
    for (const Socket of [OpenAIRealtimeWS, OpenAIRealtimeWebSocket, BetaRealtimeWS]) {
      assert.throws(() => new Socket({ model: "m" }, client), refused);
      await assert.rejects(Socket.create(client, { model: "m" }), refused);
      await assert.rejects(Socket.azure(client, { deploymentName: "m" }), refused);
    }
    await chat(client).create(CHAT);
  }
  assert.deepEqual(await used(), [USED, USED, USED]);
  assert.equal(guarded(OpenAI).withOptions({}).apiKey, "none");
});

inRun("a replay sends nothing", async () => {
  const { messages } = guarded(Anthropic);
  const ask = () => assent.call("call_model", {}, async () => (await messages.create(CHAT)).content[0].text);
  assert.deepEqual([await ask(), await assent.replay(run, ask)], ["héllo", "héllo"]);
  await assert.rejects(
    assent.replay(run, () => messages.create(CHAT)),
    ReplayError,
  );
  assert.equal(server.requests.length, 1);
});

test("tokens that are only in the total are charged", () => {
  const exchange = new Exchange("chat/completions", JSON.stringify(CHAT), {});
  exchange.read(JSON.stringify({ usage: { prompt_tokens: 10, completion_tokens: 5, total_tokens: 900 } }));
  assert.equal(exchange.outcome()[1].tokens, 900);
});

test("the name of a deployment makes no request free", () => {
  assert.equal(apiOf("POST", "/deployments/conversations/embeddings"), "embeddings");
});
