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

const name = "pay_invoice";
const description = "Pays an invoice";
const schema = z.object({ invoiceId: z.string(), amount: z.number() });
const prompt = "Pay invoice I-1.";

/** Has a framework's agent use a tool. */
const FRAMEWORKS = {
  "ai-sdk": (execute, input = prompt) => {
    const tools = { [name]: ai.tool({ description, inputSchema: schema, execute }) };
    return ai.generateText({ model: aiSdkModel(), prompt: input, stopWhen: ai.stepCountIs(5), tools });
  },
  langchain: (execute, middleware = []) => {
    const tools = [langchain.tool(execute, { name, description, schema })];
    const agent = langchain.createAgent({ model: new LangChainModel(), tools, middleware });
    return agent.invoke({ messages: [{ role: "user", content: prompt }] });
  },
  "openai-agents": (execute, input = prompt) => {
    const tools = [openai.tool({ name, description, parameters: schema, execute })];
    const agent = new openai.Agent({ name: "Payer", model: openaiModel(), tools });
    return new openai.Runner({ tracingDisabled: true }).run(agent, input);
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

for (const [framework, message] of [
  ["ai-sdk", { role: "user", content: [{ type: "text", text: prompt }] }],
  ["openai-agents", openai.user(prompt)],
]) {
  test(`${framework}: one line records the user's message`, async () => {
    const [assent, run] = [node.client(), `words-${framework}`];
    await assent.run(run, async () => {
      await assent.userInputFrom([message]);
      await FRAMEWORKS[framework](assent.tool(name, ({ amount }) => `paid ${amount}`).forModel, [message]);
    });
    const { steps } = await assent.recording(run);
    assert.deepEqual([steps.map(({ content }) => content), await node.statuses(run)], [[prompt], ["success"]]);
  });
}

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
