// A real node for tests, with a tenant, a policy, an agent and a person who approves. The programs are in $ASSENT_PROGRAMS, or on the PATH.

import { execFile, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Assent } from "assent-ledger";

const STARTS_WITHIN_MS = 30_000;
const POLICY = fileURLToPath(new URL("policy.yaml", import.meta.url));

export function program(name) {
  return process.env.ASSENT_PROGRAMS ? join(process.env.ASSENT_PROGRAMS, name) : name;
}

/** The first of four free ports in a row, reserved across processes as crates/testkit/src/ports.rs describes. */
async function freePorts() {
  for (;;) {
    const first = 10_000 + 16 * Math.floor(Math.random() * 1_375);
    const reservation = createSocket("udp4").bind(first, "127.0.0.1").unref();
    if (!(await once(reservation, "listening").catch(() => reservation.close() && false))) continue;
    const servers = [0, 1, 2, 3].map(offset => createServer().listen(first + offset, "127.0.0.1"));
    const heard = await Promise.allSettled(servers.map(server => once(server, "listening")));
    await Promise.all(servers.map(server => new Promise(resolve => server.close(resolve))));
    if (heard.every(({ status }) => status === "fulfilled")) return first;
  }
}

export class TestNode {
  folder = mkdtempSync(join(tmpdir(), "assent-"));
  config = this.path("client.toml");

  static async start(policy = POLICY) {
    const node = new this();
    node.port = await freePorts();
    await node.wake();
    await node.assent("tenant", "create", "acme");
    await node.assent("policy", "activate", policy, "--tenant", "acme", "--environment", "prod");
    await node.assent("principal", "register", "agent", "--tenant", "acme", "--owner", "mira");
    await node.issue("agent", "agent", "--subject", "agent");
    await node.issue("ada", "approver", "--subject", "ada");
    await node.issue("tom", "tenant-admin");
    return node;
  }

  path(name) {
    return join(this.folder, name);
  }

  /** Starts `assentd` with these arguments, without waiting for it. */
  launch(...args) {
    this.process = spawn(program("assentd"), args, {
      stdio: ["ignore", "pipe", "inherit"],
      env: { ...process.env, ASSENT_LOG: "error" },
    });
    this.process.stdout.resume();
  }

  /** Starts the process, at the same ports each time. */
  async wake() {
    this.launch("--dev", "--data", this.folder, "--port", String(this.port));
    const limit = setTimeout(() => this.process.kill(), STARTS_WITHIN_MS);
    await new Promise((resolve, reject) => {
      let said = "";
      this.process.stdout.on("data", part => {
        said += part;
        if (said.includes("Talk to it")) resolve();
      });
      this.process.on("error", reject);
      this.process.on("exit", code => reject(new Error(`assentd has ended (${code}) before it was ready`)));
    });
    clearTimeout(limit);
  }

  /** Ends the process; the data stays. */
  async sleep() {
    // A test that has failed may have left it asleep.
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    const ended = once(this.process, "exit");
    this.process.kill();
    await ended;
  }

  async remove() {
    await this.sleep();
    rmSync(this.folder, { recursive: true });
  }

  /** Runs the command line, as the operator unless the arguments say otherwise, and gives its JSON values. */
  async assent(...args) {
    const env = { ...process.env, ASSENT_CONFIG: this.config };
    const { stdout } = await promisify(execFile)(program("assent"), ["--json", ...args], { env });
    return stdout
      .split("\n")
      .filter(Boolean)
      .map(line => JSON.parse(line));
  }

  /** Issues a credential of the tenant, and gives the path of its token, NAME.token. */
  async issue(name, role, ...more) {
    const token = this.path(`${name}.token`);
    await this.assent("credential", "issue", "--tenant=acme", "--name", name, "--role", role, "--out", token, ...more);
    return token;
  }

  /** The tenant's entries, without the expiries and counts of reads that the node records at its own time. */
  async callersEntries() {
    const entries = await this.assent("entries", "--tenant", "acme");
    return entries.filter(({ leaf }) => !leaf.actor?.startsWith("credential:node/"));
  }

  /** Answers an approval as a person. */
  async approve(id, ...answer) {
    const said = answer.length > 0 ? answer : ["approve"];
    await this.assent("--token-file", this.path("ada.token"), "approval", "resolve", id, ...said);
  }

  /** The statuses of a run's outcomes. */
  async statuses(run) {
    const outcomes = await this.assent("entries", "--tenant", "acme", "--run", run, "--type", "dare.tool.response");
    return outcomes.map(({ leaf }) => leaf.body.status);
  }

  /** The environment of the agent's processes. */
  get env() {
    const [ASSENT_TOKEN_FILE, ASSENT_HTTP_API] = [this.path("agent.token"), `127.0.0.1:${this.port + 3}`];
    return { ...process.env, ASSENT_CONFIG: this.config, ASSENT_TOKEN_FILE, ASSENT_HTTP_API };
  }

  /** The SDK as the agent uses it. */
  client(options = {}) {
    const { ASSENT_TOKEN_FILE: tokenFile, ASSENT_HTTP_API: httpApi } = this.env;
    return Assent.fromEnv({ environment: "prod", config: this.config, httpApi: [httpApi], tokenFile, ...options });
  }
}
