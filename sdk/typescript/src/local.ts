// The user's own node, which `assent mcp` shares: `assent local` starts it when it does not run, and says how it is reached.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { promisify } from "node:util";
import { readPlace } from "./config.js";
import type { Place } from "./ledger.js";

/** How long the node may take to start; it may have a ledger to check. */
const STARTS_WITHIN_MS = 40_000;

/** Whether the user has a node of their own. */
export function hasLocalNode(): boolean {
  const data = process.env["XDG_DATA_HOME"];
  return existsSync(join(data && isAbsolute(data) ? data : join(homedir(), ".local/share"), "assent/client.toml"));
}

/** Starts the node if it does not run, gives the environment a first policy, and says where the node is. `program` is `assent`, or the path to it. */
export async function localPlace(program: string, environment: string): Promise<Place> {
  const signal = AbortSignal.timeout(STARTS_WITHIN_MS);
  const { stdout } = await promisify(execFile)(program, ["--json", "local", "--environment", environment], {
    signal,
  }).catch((error: unknown) => {
    const why = error instanceof Error ? error.message.trim() : String(error);
    throw new Error(`cannot start the local node (${program} must be on the PATH): ${why}`);
  });
  const { config, token_file: tokenFile } = JSON.parse(stdout) as { config: string; token_file: string };
  return readPlace(config, { tokenFile });
}
