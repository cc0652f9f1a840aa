// The user's own node: made with the first call, and started again when it has ended.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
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
  const activate = ["policy", "activate", policy, "--tenant", "local", "--environment", "local"];
  await promisify(execFile)(options.program, activate, { cwd: folder });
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
