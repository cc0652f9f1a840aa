// Key lookups against nodes that lag, cut their responses, or predate the keyring.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createPrivateKey, sign } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Ledger } from "../dist/ledger.js";
import { program } from "./support/node.js";

const vectors = process.env.ASSENT_VECTORS ?? "../../testdata/vectors";
const read = name => JSON.parse(readFileSync(`${vectors}/${name}.json`, "utf8"));
const { created, endorsed, origin, root_seed } = read("endorsement/endorsement");
const { receipts, public_key } = read("receipt/receipt");
const changes = endorsed.map(({ body }) => ({ endorsement: body }));

const folder = mkdtempSync(join(tmpdir(), "assent-"));
after(() => rmSync(folder, { recursive: true }));
execFileSync(program("assent"), ["keys", "dev", "--out", "keys", "--origin", origin, "--nodes", "n1"], { cwd: folder });
const [ca, cert, key] = ["ca.pem", "node-n1.pem", "node-n1.key"].map(name => readFileSync(join(folder, "keys", name)));

/** Retires the key of the receipts before their size. */
function retirement() {
  const { key_name } = JSON.parse(receipts[0]);
  const der = Buffer.from(`302e020100300506032b657004220420${root_seed}`, "hex");
  const text = `assent/retirement/1\n${origin}\nreceipt\n${key_name}\n${public_key}\n44\n`;
  const signature = sign(null, Buffer.from(text), createPrivateKey({ key: der, format: "der", type: "pkcs8" }));
  return JSON.stringify({ key_name, public_key, role: "receipt", signature: signature.toString("hex"), to_size: "44" });
}

/** Proves a receipt against two nodes that send these replies in turn, then the last one again. Returns who was asked for what. */
async function prove(...replies) {
  const asked = [];
  const servers = [0, 1].map(node =>
    createServer({ cert, key }, (request, response) => {
      asked.push(`${node} ${request.url}`);
      const reply = replies.length > 1 ? replies.shift() : replies[0];
      if (reply === "cut") return response.write('{"changes":[', () => response.destroy());
      response.writeHead(reply.status ?? 200).end(JSON.stringify(reply));
    }).listen(0, "127.0.0.1"),
  );
  try {
    await Promise.all(servers.map(server => once(server, "listening")));
    const addresses = servers.map(server => `127.0.0.1:${server.address().port}`);
    const place = { addresses, ca, token: "token", pinned: { origin, rootKey: JSON.parse(created).root_key } };
    await new Ledger(async () => place, 30_000).prove(receipts[0], { entry: {}, body: {} });
    return asked;
  } finally {
    for (const server of servers) server.close().closeAllConnections();
  }
}

test("a cut or lagging keyring is requested from another node", async () => {
  const behind = { status: 503, code: "BEHIND", write: "not-accepted" };
  assert.deepEqual(await prove("cut", { changes: [] }, behind, { changes }), [
    "0 /v1/keyring?min_size=0",
    "1 /v1/keyring?min_size=0",
    "1 /v1/keyring?min_size=45",
    "0 /v1/keyring?min_size=45",
  ]);
});

test("a lagging keyring does not undo a retirement", async () => {
  await assert.rejects(prove({ changes: [...changes, { retirement: retirement() }] }, { changes }), /has not endorsed/);
});

test("an older node is asked for its entries, and may cut them", async () => {
  const older = { status: 404, code: "NO_SUCH_PATH", write: "refused" };
  const page = (...bodies) => ({ entries: bodies.map(body => ({ leaf: `{"body":${body}}` })) });
  const keys = page(...endorsed.map(({ body }) => body));
  await prove(older, keys, page());
  await assert.rejects(prove(older, older), /upgrade the cluster/);
  await assert.rejects(prove(older, keys, page(), page(retirement()), older, keys, page()), /has not endorsed/);
});
