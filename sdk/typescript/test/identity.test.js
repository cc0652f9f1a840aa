// An agent with only an issuer's token: the SDK exchanges it, and replaces the credential without failing a call.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { Assent } from "assent-ledger";
import { TestNode } from "./support/node.js";

const ISSUER = "https://issuer.example";
const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const input = { invoiceId: "I-1", amount: 5 };

class TrustingNode extends TestNode {
  wake() {
    writeFileSync(this.path("issuers.toml"), `[[issuer]]\nurl = "${ISSUER}"\nkeys_file = "keys.json"\n`);
    writeFileSync(this.path("keys.json"), JSON.stringify({ keys: [publicKey.export({ format: "jwk" })] }));
    return super.wake();
  }
}

let node;
before(async () => {
  node = await TrustingNode.start();
});
after(() => node.remove());

function project(changes = {}) {
  const claims = { iss: ISSUER, sub: "agent", aud: "assent", exp: Date.now() / 1000 + 600, serial: 1, ...changes };
  const signed = [{ alg: "RS256" }, claims]
    .map(part => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = sign("sha256", Buffer.from(signed), privateKey).toString("base64url");
  writeFileSync(node.path("jwt.new"), `\ufeff${signed}.${signature}\r\n`);
  renameSync(node.path("jwt.new"), node.path("jwt"));
}

function trust(...more) {
  const terms = ["--url", ISSUER, "--audience", "assent", "--subject", "agent", "--record", "serial"];
  return node.assent("issuer", "set", "k8s", "--tenant", "acme", ...terms, ...more);
}

async function exchanges() {
  const entries = await node.assent("entries", "--tenant", "acme", "--type", "assent.credential.exchanged");
  return entries.map(({ leaf }) => leaf.body);
}

function client(lines) {
  writeFileSync(node.path("pod.toml"), readFileSync(node.config, "utf8").replace(/token_file = .*/, lines));
  return Assent.fromEnv({ environment: "prod", config: node.path("pod.toml") });
}

test("the SDK exchanges and renews", async () => {
  await trust();
  const tool = client('tenant = "acme"\nidentity_token_file = "jwt"').tool("pay_invoice", () => "paid");
  let count = 0;
  const pay = () => tool({ ...input, invoiceId: `I-${(count += 1)}` });
  const several = () => Promise.all([1, 2, 3].map(pay));
  await assert.rejects(pay(), /cannot use the identity token/);
  project({ aud: "other" });
  await assert.rejects(pay(), /audience does not include/);
  project();
  assert.deepEqual([await several(), (await exchanges()).length], [["paid", "paid", "paid"], 1]);

  // New terms end the credential.
  await trust("--lifetime", "10m");
  assert.deepEqual([await several(), (await exchanges()).length], [["paid", "paid", "paid"], 2]);
  await trust("--lifetime", "3s");
  assert.equal(await pay(), "paid");
  project({ serial: 2 });
  for (const until = Date.now() + 60_000; (await exchanges()).at(-1).claims[0].value !== "2";) {
    assert.ok((await pay()) === "paid" && Date.now() < until);
  }
});

test("mistakes in the configuration are named", () => {
  assert.throws(() => client('identity_token_file = "jwt"'), /without tenant/);
  assert.throws(() => client('tenant = "acme"\nidentity_token_file = "jwt"\ntoken_file = "agent.token"'), /has both/);
});
