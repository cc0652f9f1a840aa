// Without an answer of the ledger nothing runs, and without a record no result is given out.

import assert from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { after, before, test } from "node:test";
import { TLSSocket } from "node:tls";
import { NotDecided, NotRecorded } from "assent-ledger";
import { TestNode } from "./support/node.js";

const input = { invoiceId: "I-1", amount: 5 };
let node;
before(async () => {
  node = await TestNode.start();
});
after(() => node.remove());

function counted(assent) {
  const body = () => (body.calls += 1);
  body.calls = 0;
  return { body, pay: assent.tool("pay_invoice", body) };
}

test("without a policy nothing runs", async () => {
  const { body, pay } = counted(node.client({ environment: "moon" }));
  await assert.rejects(pay(input), /did not run.*NO_ACTIVE_BUNDLE/);
  assert.equal(body.calls, 0);
});

test("with a wrong token nothing runs; a renewed one is read without a restart", async () => {
  const tokenFile = node.path("renewed.token");
  writeFileSync(tokenFile, `${"0".repeat(64)}\n`, { mode: 0o600 });
  const { body, pay } = counted(node.client({ tokenFile }));
  await assert.rejects(pay(input), error => error instanceof NotDecided && error.write === "refused");
  assert.equal(body.calls, 0);
  copyFileSync(node.path("agent.token"), tokenFile);
  await pay(input);
  assert.equal(body.calls, 1);
});

test("a node that breaks off is passed over for another one", async () => {
  const broken = createServer(socket => socket.destroy());
  await new Promise(resolve => broken.listen(0, "127.0.0.1", resolve));
  const { body, pay } = counted(
    node.client({ httpApi: [`127.0.0.1:${broken.address().port}`, `127.0.0.1:${node.port + 3}`] }),
  );
  await pay(input);
  assert.equal(body.calls, 1);
  broken.close();
});

test("a server that is silent, or is not the ledger's: nothing runs, within the deadline", async () => {
  const sockets = new Set();
  const silent = createServer(socket => sockets.add(socket)).listen(0, "127.0.0.1");
  await new Promise(resolve => silent.on("listening", resolve));
  const { body, pay } = counted(node.client({ httpApi: [`127.0.0.1:${silent.address().port}`], deadlineMs: 500 }));
  const since = Date.now();
  await assert.rejects(pay(input), NotDecided);
  assert.ok(Date.now() - since < 3_000);
  assert.equal(body.calls, 0);
  sockets.forEach(socket => socket.destroy());
  silent.close();
});

test("the timeout doubles after each timeout", async t => {
  const [timeouts, { setTimeout }] = [[], TLSSocket.prototype];
  t.mock.method(TLSSocket.prototype, "setTimeout", function (ms) {
    // The first five response timeouts expire immediately. The shorter ones are for connecting and idle sockets.
    if (ms >= 5_000 && timeouts.push(ms) <= 5) process.nextTick(() => this.emit("timeout"));
    return setTimeout.call(this, ms);
  });
  const { body, pay } = counted(node.client({ deadlineMs: 120_000 }));
  await pay(input);
  assert.deepEqual(timeouts.slice(0, 7), [5_000, 10_000, 20_000, 40_000, 40_000, 40_000, 5_000]);
  assert.equal(body.calls, 1);
});

test("a node that has stopped: nothing runs; when it is back, the same client goes on", async () => {
  const { body, pay } = counted(node.client({ deadlineMs: 4_000 }));
  await pay(input);
  await node.sleep();
  await assert.rejects(pay(input), error => error instanceof NotDecided && error.write !== "refused");
  assert.match(await pay.forModel(input), /did not run/);
  assert.equal(body.calls, 1);
  await node.wake();
  await node.client().tool("read_notes", () => "ready")({});
  await pay(input);
  assert.equal(body.calls, 2);
});

test("a node that stops while tools run: results are withheld, and the model must not repeat the calls", async () => {
  const assent = node.client({ deadlineMs: 4_000 });
  const cause = new Error("broken");
  let running = 0;
  let stop;
  const stopped = new Promise(resolve => (stop = resolve));
  const tool = end =>
    assent.tool("read_notes", async () => {
      running += 1;
      if (running === 2) stop(node.sleep());
      await stopped;
      return end();
    });
  const returns = tool(() => "secret");
  const throws = tool(() => {
    throw cause;
  });
  const [text, error] = await Promise.all([returns.forModel({ id: 1 }), throws({ id: 2 }).catch(error => error)]);
  assert.match(text, /may have had its effect.*Do not repeat/);
  assert.ok(error instanceof NotRecorded && error.cause === cause);
  await node.wake();
});

test("an answer that is lost after the decision is asked for again, and the tool runs once", async () => {
  const relay = await losesAnswers(node.port + 3, 2);
  const assent = node.client({ httpApi: [`127.0.0.1:${relay.address().port}`] });
  const { body, pay } = counted(assent);
  await assent.run("lost", () => pay(input));
  assert.equal(body.calls, 1);
  assert.equal(relay.lost, 2);
  const decisions = await node.assent("entries", "--tenant", "acme", "--run", "lost", "--type", "dare.policy.decision");
  assert.equal(decisions.length, 1);
  relay.close();
});

/** Relays connections to the node, and breaks the first ones off when the node has answered a request. */
async function losesAnswers(port, count) {
  const relay = createServer(client => {
    const server = connect(port, "127.0.0.1");
    const loses = relay.lost < count;
    let flights = 0;
    let held = 0;
    client.on("data", () => (flights += 1));
    client.pipe(server);
    server.on("data", part => {
      // The first flight ends the client's part of the handshake; what comes behind it is more than a ticket only when it is an answer.
      if (!loses || flights < 2) return client.write(part);
      held += part.length;
      if (held < 1_000) return;
      relay.lost += 1;
      client.destroy();
    });
    for (const [one, other] of [
      [client, server],
      [server, client],
    ])
      one.on("error", () => {}).on("close", () => other.destroy());
  });
  relay.lost = 0;
  await new Promise(resolve => relay.listen(0, "127.0.0.1", resolve));
  return relay;
}
