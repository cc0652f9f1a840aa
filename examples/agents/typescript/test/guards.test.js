// Guards in the midst of a framework: whatever it makes of what they throw, and however often it tries, no call runs that was not allowed.

import assert from "node:assert/strict";
import { copyFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Command, interrupt, MemorySaver } from "@langchain/langgraph";
import * as openai from "@openai/agents";
import * as ai from "ai";
import * as langchain from "langchain";
import { z } from "zod";
import { TestNode } from "../../../../sdk/typescript/test/support/node.js";
import { scripted as aiSdkModel } from "../build/scripted/ai-sdk.js";
import { guard, userInput } from "../build/langchain-guard.js";
import { Scripted as LangChainModel } from "../build/scripted/langchain.js";
import { scripted as openaiModel } from "../build/scripted/openai-agents.js";
import { userInputGuardrail, userInputStep } from "../build/user-input.js";

// Old versions start a trace in spite of `tracingDisabled`.
openai.setTracingDisabled(true);

const name = "pay_invoice";
const description = "Pays an invoice";
const schema = z.object({ invoiceId: z.string(), amount: z.number() });
const prompt = "Pay invoice I-1.";

/** Has a framework's agent use a tool. */
const FRAMEWORKS = {
  "ai-sdk": (execute, input = prompt, settings = {}) => {
    const tools = { [name]: ai.tool({ description, inputSchema: schema, execute }) };
    return ai.generateText({ model: aiSdkModel(), prompt: input, stopWhen: ai.stepCountIs(5), tools, ...settings });
  },
  langchain: (execute, middleware = []) => {
    const tools = [langchain.tool(execute, { name, description, schema })];
    const agent = langchain.createAgent({ model: new LangChainModel(), tools, middleware });
    return agent.invoke({ messages: [{ role: "user", content: prompt }] });
  },
  "openai-agents": (execute, input = prompt, settings = {}) => {
    const tools = [openai.tool({ name, description, parameters: schema, execute })];
    const agent = new openai.Agent({ name: "Payer", model: openaiModel(), tools });
    return new openai.Runner({ tracingDisabled: true, ...settings }).run(agent, input);
  },
};

let node;
before(async () => {
  node = await TestNode.start(fileURLToPath(new URL("../policy.yaml", import.meta.url)));
});
after(() => node.remove());

for (const [framework, use] of Object.entries(FRAMEWORKS)) {
  test(`${framework}: a guard that throws runs nothing`, async () => {
    const tokenFile = node.path("agent.token.copy");
    copyFileSync(node.path("agent.token"), tokenFile);
    const paid = [];
    const guarded = assent => assent.tool(name, ({ amount }) => `paid ${paid.push(amount)}`).forModel;
    const [sound, blind] = [guarded(node.client()), guarded(node.client({ tokenFile }))];
    rmSync(tokenFile);

    await use(blind);
    assert.deepEqual(paid, [], "with a token that cannot be read any more");
    await use(input => sound({ ...input, due: NaN }));
    assert.deepEqual(paid, [], "with an argument that is no JSON");
    await use(sound);
    assert.deepEqual(paid, [700], "and without either it runs");
  });
}

test("langchain: what another middleware repeats is a call of its own", async () => {
  const repeat = langchain.createMiddleware({
    name: "Repeat",
    wrapToolCall: (request, handler) => Promise.resolve(handler(request)).catch(() => handler(request)),
  });
  const paid = [];
  const pay = ({ amount }) => {
    if (paid.push(amount) === 1) throw new Error("the line broke");
    return `paid ${amount}`;
  };
  const assent = node.client();
  await assent.run("repeated", () => FRAMEWORKS.langchain(pay, [repeat, guard(assent)]));
  assert.deepEqual(paid, [700, 700]);
  const outcomes = ["entries", "--tenant", "acme", "--run", "repeated", "--type", "dare.tool.response"];
  const statuses = (await node.assent(...outcomes)).map(({ leaf }) => leaf.body.status);
  assert.deepEqual(statuses, ["unknown", "success"]);
});

const aiVersion = createRequire(import.meta.url)("ai/package.json").version;
const skip = aiVersion === "5.0.0" && "the AI SDK accepts generators as tools from 5.0.11 on";
test("ai-sdk: a tool that yields progress is denied, repaired and completed", { skip }, async () => {
  const assent = node.client();
  const pay = assent.tool(name, async function* ({ amount }) {
    yield "working";
    yield `paid ${amount}`;
  });
  const { text } = await assent.run("progress", () => FRAMEWORKS["ai-sdk"](pay.forModel));
  assert.deepEqual([text, await node.statuses("progress")], ["The invoice is paid.", ["success"]]);
});

test("langchain: a stream that is read outside keeps its run, and a pause leaves nothing to settle", async () => {
  const assent = node.client({ strict: true });
  const pay = assent.tool(name, ({ amount }) => `paid ${amount} by ${interrupt("card or transfer?")}`);
  const tools = [langchain.tool(pay.forModel, { name, description, schema })];
  const agent = langchain.createAgent({ model: new LangChainModel(), tools, checkpointer: new MemorySaver() });
  let last;
  for (const input of [{ messages: [{ role: "user", content: prompt }] }, new Command({ resume: "card" })]) {
    const stream = await assent.run("streamed", () => agent.stream(input, { configurable: { thread_id: "1" } }));
    for await (last of stream);
  }
  assert.match(JSON.stringify(last), /The invoice is paid/);
  assert.deepEqual(await node.statuses("streamed"), ["suspended", "success"]);
});

const words = async run => (await node.client().recording(run)).steps.map(({ content }) => content);

for (const [framework, hook, message] of [
  [
    "ai-sdk",
    assent => ({ prepareStep: userInputStep(assent) }),
    { role: "user", content: [{ type: "text", text: prompt }] },
  ],
  ["openai-agents", assent => ({ inputGuardrails: [userInputGuardrail(assent)] }), openai.user(prompt)],
]) {
  const use = FRAMEWORKS[framework];

  test(`${framework}: the hook records only the user's message`, async () => {
    const [assent, run] = [node.client({ strict: true }), `words-${framework}`];
    const pay = assent.tool(name, async ({ amount }) => {
      await use(() => "paid 1", "a parent's prompt", hook(assent));
      return `paid ${amount}`;
    });
    for (const input of [prompt, [message], [{ role: "user", content: "a summary" }, message]]) {
      await assent.run(run, () => use(pay.forModel, input, hook(assent)));
    }
    // The scripted model calls no tool after two messages.
    assert.deepEqual(await node.statuses(run), ["success", "success"]);
    assert.deepEqual(await words(run), [prompt, prompt, prompt]);
  });

  test(`${framework}: no tool runs if the hook cannot record`, async () => {
    const [stranger, paid] = [node.client({ tokenFile: node.path("ada.token") }), []];
    const ask = () => use(({ amount }) => `paid ${paid.push(amount)}`, prompt, hook(stranger));
    await assert.rejects(stranger.run(`unrecorded-${framework}`, ask), /approver|permission/i);
    assert.deepEqual(paid, []);
  });
}

test("ai-sdk: the hook of an agent records in the run of a stream that is read outside", async () => {
  const assent = node.client({ strict: true });
  const finish = { type: "finish", finishReason: "stop", usage: {} };
  const model = {
    ...aiSdkModel(),
    doStream: async () => ({ stream: ai.simulateReadableStream({ chunks: [finish] }) }),
  };
  const agent = new ai.Experimental_Agent({ model, system: "Pay.", prepareStep: userInputStep(assent) });
  const result = await assent.run("words-streamed", () => agent.stream({ prompt }));
  await result.consumeStream();
  assert.deepEqual(await words("words-streamed"), [prompt]);
});

test("openai-agents: the hook records nothing for a handoff or an agent used as a tool", async () => {
  const assent = node.client({ strict: true });
  const heard = [];
  const getResponse = request => {
    heard.push(JSON.stringify(request.input).includes("a parent's prompt"));
    return openaiModel().getResponse({ input: ["paid 1"] });
  };
  const subagent = new openai.Agent({ name: "Subagent", model: { getResponse } });
  const inputFilter = () => ({ inputHistory: [openai.user("a parent's prompt")], preHandoffItems: [], newItems: [] });
  const delegate = async request => {
    const response = await openaiModel().getResponse(request);
    response.output[0].arguments &&= JSON.stringify({ input: "a parent's prompt" });
    return response;
  };
  const runner = new openai.Runner({ tracingDisabled: true, inputGuardrails: [userInputGuardrail(assent)] });
  for (const way of [
    { tools: [subagent.asTool({ toolName: name, runConfig: { tracingDisabled: true } })] },
    { handoffs: [openai.handoff(subagent, { toolNameOverride: name, inputFilter })] },
  ]) {
    const agent = new openai.Agent({ name: "Payer", model: { getResponse: delegate }, ...way });
    await assent.run("words-delegated", () => runner.run(agent, prompt));
  }
  assert.deepEqual(heard, [true, true]);
  assert.deepEqual(await words("words-delegated"), [prompt, prompt]);
});

test("langchain: only the user's message is recorded, and not a subagent's prompt", async () => {
  const assent = node.client();
  const subagent = langchain.createAgent({ model: new LangChainModel(), tools: [], middleware: [userInput(assent)] });
  const pay = async ({ amount }) => {
    await subagent.invoke({ messages: [{ role: "user", content: "a parent's prompt" }] });
    return `paid ${amount}`;
  };
  await assent.run("words", () => FRAMEWORKS.langchain(pay, [userInput(assent), guard(assent)]));
  const { steps } = await assent.recording("words");
  assert.deepEqual([steps.map(({ content }) => content), await node.statuses("words")], [[prompt], ["success"]]);
});
