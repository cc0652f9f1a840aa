// The user's own node: made with the first call, and started again when it has ended.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Assent } from "assent-ledger";
import { program } from "./support/node.js";

const folder = mkdtempSync(join(tmpdir(), "assent-"));
process.env.XDG_DATA_HOME = folder;
after(async () => {
  await end();
  rmSync(folder, { recursive: true });
});

/** Ends the node, whose process is none of this one's children. */
async function end() {
  const pid = Number(readFileSync(join(folder, "assent/node.pid"), "utf8"));
  for (let signal = "SIGTERM"; ; signal = 0) {
    try {
      process.kill(pid, signal);
    } catch {
      return;
    }
    await sleep(50);
  }
}

test("the node is made, shared, and started again", async () => {
  const options = { environment: "local", program: program("assent") };
  const assent = await Assent.local({ program: options.program });
  const read = assent.tool("read_notes", ({ id }) => `note ${id}`);
  assert.equal(await read.forModel({ id: 1 }), "note 1", "the first policy only observes");

  const policy = fileURLToPath(new URL("support/policy.yaml", import.meta.url));
  const activate = name =>
    promisify(execFile)(options.program, ["policy", "activate", policy, "--tenant", "local", "--environment", name], {
      cwd: folder,
    });
  await activate("support");
  await assert.rejects(read({ id: 2 }), { code: "NO_POLICY", message: /environment: "support"/ });
  const warned = once(process, "warning");
  await (await Assent.local({ ...options, environment: "other" })).check("read_notes", {});
  assert.equal((await warned)[0].code, "ASSENT_NO_POLICY");
  await activate("local");
  assert.equal(await read({ id: 2 }), "note 2");

  await end();
  assert.equal(await read({ id: 3 }), "note 3");
  assert.equal(await Assent.fromEnv(options).tool("read_notes", () => "also")({}), "also");
});

test("without the program there is no node, and the error says why", async () => {
  await assert.rejects(Assent.local({ program: "no-such-assent" }), /no-such-assent must be on the PATH/);
  const read = Assent.fromEnv({ environment: "local", program: "no-such-assent" }).tool("read_notes", () =>
    assert.fail(),
  );
  await assert.rejects(read({}), /did not run.*no-such-assent must be on the PATH/);
});

test("a failed start reports the message of the CLI", async t => {
  process.env.XDG_DATA_HOME = join(folder, "file");
  t.after(() => (process.env.XDG_DATA_HOME = folder));
  writeFileSync(process.env.XDG_DATA_HOME, "");
  await assert.rejects(Assent.local({ program: program("assent") }), {
    message: /^cannot start the local node: cannot use the directory [^{}]*$/,
  });
});

test("a failed start reports its cause, and does not blame the PATH", async () => {
  const fake = join(folder, "fake");
  for (const [script, mode, reason] of [
    [String.raw`printf '%s\n' warning '{"error":"a \"b\""}' >&2`, 0o755, 'warning\na "b"'],
    ["echo 'error: usage' >&2", 0o755, "error: usage"],
    ["", 0o755, `${fake} exited with status 2`],
    ["kill $$", 0o755, `${fake} exited with SIGTERM`],
    ["", 0o644, `cannot run ${fake}: permission denied (EACCES)`],
  ]) {
    writeFileSync(fake, `#!/bin/sh\n${script}\nexit 2\n`, { mode });
    await assert.rejects(Assent.local({ program: fake }), { message: `cannot start the local node: ${reason}` });
    rmSync(fake);
  }
  await assert.rejects(Assent.local({ program: fake }), { message: /node: spawn .*fake ENOENT$/ });
});
