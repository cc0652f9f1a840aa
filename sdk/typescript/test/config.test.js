// What is read of client.toml and the environment, and which mistakes are named before anything is asked.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { Assent } from "assent-ledger";

const environment = "prod";
const lines = [
  'ca = "ca.pem"',
  'cert = "client.pem"',
  'key = "client.key"',
  'token_file = "agent.token"',
  'endpoints = ["127.0.0.1:7400"]',
];
let folder, config;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "assent-"));
  config = join(folder, "client.toml");
  for (const name of ["ca.pem", "client.pem", "client.key", "agent.token"]) write(name, "text\n");
  process.env.XDG_DATA_HOME = folder;
});
afterEach(() => {
  rmSync(folder, { recursive: true });
  for (const name of ["ASSENT_CONFIG", "ASSENT_HTTP_API", "ASSENT_TOKEN_FILE", "XDG_DATA_HOME"])
    delete process.env[name];
});

function write(name, text) {
  writeFileSync(join(folder, name), text, { mode: 0o600 });
}

test("the environment names the file and the addresses", () => {
  assert.throws(() => Assent.fromEnv({ environment }), /no ledger is configured: set ASSENT_CONFIG/);
  write("client.toml", lines.join("\n"));
  process.env.ASSENT_CONFIG = config;
  assert.throws(() => Assent.fromEnv({ environment }), /set ASSENT_HTTP_API/);
  process.env.ASSENT_HTTP_API = "127.0.0.1:7403,127.0.0.1:7413";
  Assent.fromEnv({ environment });
  Assent.fromEnv({ environment, config, httpApi: ["[::1]:7403"] });
});

test("each mistake is named", () => {
  const wrong = (text, message, options) => {
    write("client.toml", text);
    assert.throws(() => Assent.fromEnv({ environment, config, httpApi: ["127.0.0.1:7403"], ...options }), message);
  };
  const whole = lines.join("\n");
  wrong(`${whole}\nendpoint = "127.0.0.1:1"`, /the key endpoint is not known/);
  wrong(whole.replace('"ca.pem"', "7"), /the key ca is not known, or has another type/);
  wrong(lines.slice(1).join("\n"), /does not name ca/);
  wrong(whole, /is not a valid address; write host:port/, { httpApi: ["https://127.0.0.1:7403"] });
  write("agent.token", "\n");
  wrong(whole, /contains no token/);
  chmodSync(join(folder, "agent.token"), 0o644);
  wrong(whole, /is readable by others; run: chmod 600/);
});
