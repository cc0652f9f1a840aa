// A LangGraph.js agent is recorded, replayed without its backend, and changed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { createAgent, tool } from "langchain";
import { z } from "zod";
import { TestNode } from "../../../../sdk/typescript/test/support/node.js";
import { Scripted } from "../build/scripted/langchain.js";

/** A model that pays another amount after the denial. */
class Changed extends Scripted {
  async _generate(messages) {
    const result = await super._generate(messages);
    for (const { args } of result.generations[0].message.tool_calls ?? []) if (args.amount === 700) args.amount = 800;
    return result;
  }
}

test("a LangGraph.js agent is replayed, and a change is named", async t => {
  const node = await TestNode.start(fileURLToPath(new URL("../policy.yaml", import.meta.url)));
  t.after(() => node.remove());
  const assent = node.client({ strict: true });
  let bank = [];
  const pay = assent.tool("pay_invoice", ({ amount }) => (bank.push(amount), `paid ${amount}`));
  const schema = z.object({ invoiceId: z.string(), amount: z.number() });
  const tools = [tool(pay.forModel, { name: "pay_invoice", description: "Pays an invoice", schema })];
  const chat = async model => {
    const { messages } = await createAgent({ model, tools }).invoke({
      messages: [{ role: "user", content: "Pay invoice I-1." }],
    });
    return messages.map(message => message.text);
  };

  const recorded = await assent.run("incident", () => chat(new Scripted()));
  assert.deepEqual([bank, recorded.at(-1)], [[700], "The invoice is paid."]);
  const entries = await node.assent("entries", "--tenant", "acme");
  bank = undefined;
  assert.deepEqual(await assent.replay("incident", () => chat(new Scripted())), recorded);

  const difference = await assent.replay("incident", () => chat(new Changed())).catch(error => error);
  const [first, ...versions] = difference.message.split("\n");
  assert.match(first, /^the replay of incident differs at call 2 \(entry \d+\): different amount$/);
  assert.deepEqual(versions, [
    '  recorded: pay_invoice {"amount":700,"invoiceId":"I-1"}',
    '  replayed: pay_invoice {"amount":800,"invoiceId":"I-1"}',
  ]);
  assert.deepEqual(await node.assent("entries", "--tenant", "acme"), entries);
});
