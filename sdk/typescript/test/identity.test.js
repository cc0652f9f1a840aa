// An agent with only an issuer's token: the SDK exchanges it, and replaces the credential without failing a call.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { generateKeyPairSync, sign } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { Assent } from "assent-ledger";
import { TestNode } from "./support/node.js";

const ISSUER = "https://issuer.example";
const DOMAIN = "spiffe://example.org";
const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const input = { invoiceId: "I-1", amount: 5 };

class TrustingNode extends TestNode {
  wake() {
    const spire = `[[issuer]]\nurl = "${DOMAIN}"\nkeys_file = "bundle.pem"\n`;
    writeFileSync(this.path("issuers.toml"), `${spire}[[issuer]]\nurl = "${ISSUER}"\nkeys_file = "keys.json"\n`);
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

function client(lines, environment = "prod") {
  writeFileSync(node.path("pod.toml"), readFileSync(node.config, "utf8").replace(/token_file = .*/, lines));
  return Assent.fromEnv({ environment, config: node.path("pod.toml") });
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

  // A shorter lifetime ends the credential.
  await trust("--lifetime", "10m");
  assert.deepEqual([await several(), (await exchanges()).length], [["paid", "paid", "paid"], 2]);
  await trust("--lifetime", "3s");
  assert.equal(await pay(), "paid");
  project({ serial: 2 });
  for (const until = Date.now() + 60_000; (await exchanges()).at(-1).claims[0].value !== "2";) {
    assert.ok((await pay()) === "paid" && Date.now() < until);
  }
});

/** Replaces the trust domain's authority, and the SVID's key. The new certificate is left in `next.pem`. */
function issueSvid(key) {
  const leaf = `subjectAltName=URI:${DOMAIN}/pod -addext keyUsage=digitalSignature -addext basicConstraints=CA:FALSE`;
  for (const line of [
    "-subj /O=root -keyout spire.key -out bundle.pem",
    `-subj /O=leaf -keyout svid.key -out next.pem -CA bundle.pem -CAkey spire.key -addext ${leaf}`,
  ]) {
    execFileSync("openssl", `req -x509 -nodes -newkey ${key} ${line}`.split(" "), {
      cwd: node.path("."),
      stdio: "pipe",
    });
  }
}

test("the SDK follows an SVID's rotation", async () => {
  const policy = {
    name: "svids",
    version: "1",
    tools: [{ name: "ping", class: "net", action: "read" }],
    principals: [{ subject: "*", capabilities: [{ class: "net", actions: ["read"] }] }],
    rules: [{ id: "svid", match: { issuer: "spire" }, decision: "allow" }],
  };
  writeFileSync(node.path("svids.json"), JSON.stringify(policy));
  await node.assent("policy", "activate", node.path("svids.json"), "--tenant", "acme", "--environment", "svids");
  await node.assent("principal", "register", `${DOMAIN}/pod`, "--tenant", "acme");
  const ping = client('tenant = "acme"\nsvid_cert = "svid.pem"\nsvid_key = "svid.key"', "svids").tool(
    "ping",
    () => "pong",
  );
  const keys = ["ec -pkeyopt ec_paramgen_curve:P-256", "ec -pkeyopt ec_paramgen_curve:P-384", "rsa:2048"];
  for (const [index, key] of keys.entries()) {
    // A shorter lifetime ends the credential.
    const terms = ["--url", DOMAIN, "--audience", "assent", "--subject", `${DOMAIN}/*`, "--lifetime", `${4 - index}h`];
    await node.assent("issuer", "set", "spire", "--tenant", "acme", ...terms);
    issueSvid(key);
    setTimeout(() => renameSync(node.path("next.pem"), node.path("svid.pem")), 200);
    assert.equal(await ping({}), "pong");
  }
  assert.equal((await exchanges()).filter(({ issuer }) => issuer === "spire").length, keys.length);
});

test("mistakes in the configuration are named", () => {
  assert.throws(() => client('svid_cert = "svid.pem"'), /an SVID needs/);
  assert.throws(() => client('identity_token_file = "jwt"'), /without tenant/);
  assert.throws(() => client('tenant = "acme"\nidentity_token_file = "jwt"\ntoken_file = "agent.token"'), /has both/);
});
