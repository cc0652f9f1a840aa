// A real node whose ledger decides under an older version of the kernel, as it does until an operator activates the new one.

import { execFileSync } from "node:child_process";
import { createPrivateKey, sign } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { program, TestNode } from "./node.js";

/** The last version before decisions could be redeemed in the same step. */
const KERNEL_VERSION = 5;
const ORIGIN = "ledger.example/older";

export class OlderNode extends TestNode {
  async wake() {
    const run = (name, ...args) => execFileSync(program(name), args, { cwd: this.folder, stdio: "ignore" });
    run("assent", "keys", "dev", "--out", "keys", "--origin", ORIGIN, "--nodes", "n1");
    writeFileSync(this.path("assentd.toml"), this.#nodeConfig());
    writeFileSync(this.config, this.#clientConfig());
    run("assentd", "init", "--config", "assentd.toml", "--out", "identities.json");
    const byRoot = ["--root", "keys/root.key", "--origin", ORIGIN];
    const keys = ["--log", "keys/log.pub", "--node", "identities.json", "--from", "0"];
    run("assent", "keys", "endorse", ...byRoot, ...keys, "--out", "endorsements.json");
    const terms = ["--seal-entries", "1000", "--seal-seconds", "60", "--quorum", "1"];
    run("assent", "keys", "genesis", ...byRoot, ...terms, "--out", "genesis.json");
    this.#age();
    this.launch("run", "--config", this.path("assentd.toml"));
    const files = ["identities", "endorsements", "genesis"].flatMap(name => [`--${name}`, this.path(`${name}.json`)]);
    await this.assent("cluster", "bootstrap", ...files);
  }

  /** Signs the terms of the ledger anew, with the older version: the command line knows the newest only. */
  #age() {
    const path = this.path("genesis.json");
    const terms = { ...JSON.parse(readFileSync(path, "utf8")), kernel_version: KERNEL_VERSION };
    const { root_key, quorum, seal_entries, seal_seconds, interval_max_seconds } = terms;
    const lines = [ORIGIN, root_key, KERNEL_VERSION, quorum, seal_entries, seal_seconds, interval_max_seconds];
    const seed = readFileSync(this.path("keys/root.key"), "utf8").trim();
    // The prefix says in DER that an Ed25519 key follows.
    const der = Buffer.from(`302e020100300506032b657004220420${seed}`, "hex");
    const key = createPrivateKey({ key: der, format: "der", type: "pkcs8" });
    terms.signature = sign(null, Buffer.from(`assent/genesis/1\n${lines.join("\n")}\n`), key).toString("hex");
    writeFileSync(path, `${JSON.stringify(terms)}\n`);
  }

  #nodeConfig() {
    const [client, peer, http, httpApi] = [0, 1, 2, 3].map(offset => `"127.0.0.1:${this.port + offset}"`);
    return `
      name = "n1"
      origin = "${ORIGIN}"
      data_dir = "data"
      listen = { client = ${client}, peer = ${peer}, http = ${http}, http_api = ${httpApi} }
      tls = { ca = "keys/ca.pem", cert = "keys/node-n1.pem", key = "keys/node-n1.key" }
      keys = { log = "keys/log.key", storage = "keys/storage.key" }
      anchor = { directory = "worm" }
    `;
  }

  #clientConfig() {
    return `
      endpoints = ["127.0.0.1:${this.port}"]
      ca = "keys/ca.pem"
      cert = "keys/client.pem"
      key = "keys/client.key"
      token_file = "keys/operator.token"
      root_key = "keys/root.pub"
      origin = "${ORIGIN}"
    `;
  }
}
