// The user's words are recorded, and nobody else's.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Denied } from "assent-ledger";
import { TestNode } from "./support/node.js";

let node, assent;
before(async () => {
  node = await TestNode.start(fileURLToPath(new URL("support/said.yaml", import.meta.url)));
  assent = node.client();
});
after(() => node.remove());

const words = async run =>
  (await assent.recording(run)).steps.map(({ kind, content }) => kind === "user-input" && content);

test("a condition reads the user's words", async () => {
  const body = async () => {
    await assent.userInput('Grüße "an" ann@example.org bitte');
    assert.equal(await assent.call("mail", { to: "ann@example.org" }, () => "sent"), "sent");
    await assert.rejects(assent.call("mail", { to: "eve@example.org" }, assert.fail), Denied);
  };
  await assent.run("said", body);
  await assent.replay("said", body);
  assert.deepEqual(await words("said"), ['Grüße "an" ann@example.org bitte']);
});

test("the words of one end user do not allow the call of another", async () => {
  const message = { role: "user", id: "1", content: "Mail eve@example.org" };
  const mail = () => assent.call("mail", { to: "eve@example.org" }, () => "sent");
  const ask = () => assent.userInputFrom([message]).then(mail);
  const chat = async () => {
    assert.equal(await assent.run("shared", { user: "ann" }, ask), "sent");
    for (const user of [undefined, "bob"]) await assert.rejects(assent.run("shared", { user }, mail), Denied);
    // The same id and text are no repetition, because the end user differs.
    assert.equal(await assent.run("shared", { user: "bob" }, ask), "sent");
  };
  await chat();
  await assent.replay("shared", chat);
  assert.deepEqual(await words("shared"), [message.content, message.content]);
});

test("a hook records only a new message of the user", async () => {
  const [result, remark] = [
    { type: "tool_result", content: "a result" },
    { type: "text", text: "a framework's remark" },
  ];
  const messages = [
    { role: "user", content: "plain" },
    { role: "user", content: [{ type: "input_text", text: "a" }, { type: "image" }, { type: "text", text: "b" }] },
    ...Array(2).fill({ type: "human", id: "1", content: "once" }),
    { role: "user", parts: [{ type: "text", text: "parts" }] },
    ...["system", "assistant", "tool"].map(role => ({ role, content: "not the user's" })),
    { role: "user", content: [result, remark] },
    { role: "user", parts: [{ functionResponse: result }, remark] },
  ];
  await assent.run("hook", async () => {
    for (const last of messages) await assent.userInputFrom([{ role: "user", content: "a summary" }, last]);
    await assent.call("delegate", {}, () => assent.userInputFrom([{ role: "user", content: "a parent's prompt" }]));
  });
  assert.deepEqual(await words("hook"), ["plain", "a\nb", "once", "parts"]);
});

test("the user's words need a run and a string", async () => {
  await assert.rejects(assent.userInput("hello"), /needs a named run/);
  await assert.rejects(assent.userInput([{ role: "user", content: "hello" }]), /use userInputFrom/);
});
