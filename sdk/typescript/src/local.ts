// The user's own node, which `assent mcp` shares: `assent local` starts it when it does not run, and says how it is reached.

import { execFile, type ExecFileException } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { basename, isAbsolute, join } from "node:path";
import { promisify } from "node:util";
import { readPlace } from "./config.js";
import { NotDecided } from "./errors.js";
import { inspected } from "./json.js";
import type { Place, Precondition } from "./ledger.js";
import type { Json } from "./outputs.js";

export const DEFAULT_ENVIRONMENT = "local";

/** How long the node may take to start; it may have a ledger to check. */
const STARTS_WITHIN_MS = 40_000;

/** Whether the user has a node of their own. */
export function hasLocalNode(): boolean {
  return existsSync(pathOf("client.toml"));
}

function pathOf(name: string): string {
  const data = process.env["XDG_DATA_HOME"];
  return join(data && isAbsolute(data) ? data : join(homedir(), ".local/share"), "assent", name);
}

/** A file in which the CLI keeps track of policies, or nothing. It rewrites `activated` at each activation. */
function readState(name: string): string {
  return inspected(() => readFileSync(pathOf(`mcp/${name}`), "utf8")) ?? "";
}

/** The hash of the observe-only `policy` that the CLI generated for an environment, and the `tools` of its MCP server. */
function generated(environment: string): Json {
  return inspected(() => JSON.parse(readState(`${environment.replaceAll("/", "-")}.tools.json`))) ?? {};
}

/** Refuses or warns if the environment only observes by default, while the user's policy is active in another. */
export function environmentCheck(environment: string): Precondition {
  // The last activation at the time of the last check that passed.
  let checked: string | undefined;
  return async ledger => {
    const activation = readState("activated");
    if (activation === checked) return;
    const activated: string[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const page: Json = (await ledger.get("/v1/bundles", { after })).answer;
      for (const { environment: name, bundle_hash } of page.bundles) {
        if (bundle_hash !== generated(name).policy) activated.push(name);
      }
      after = page.next_after || undefined;
    }
    if (activated.length > 0 && !activated.includes(environment)) {
      // A policy for a wrapped MCP server is not meant for this program.
      const own = activated.filter(name => Object.keys(generated(name).tools ?? {}).length === 0);
      const names = own.length > 0 ? own : activated;
      const message =
        `the environment ${environment} has no policy of yours and would stop no call, but you have activated one in ${names.join(", ")}; ` +
        `give the option environment: "${names[0]}", or run \`assent policy activate FILE --environment ${environment}\``;
      if (own.length > 0 && environment === DEFAULT_ENVIRONMENT) throw new NotDecided("NO_POLICY", "refused", message);
      if (activation !== checked) process.emitWarning(message, { type: "RuntimeWarning", code: "ASSENT_NO_POLICY" });
    }
    checked = activation;
  };
}

/** The reason why `assent --json` failed. Its errors are JSON lines; its warnings and usage errors are plain text. */
function reasonOf(program: string, { code, signal, stderr, message }: ExecFileException): string {
  if (code === "ENOENT" && basename(program) === program) return `${program} must be on the PATH`;
  if (code === "EACCES") return `cannot run ${program}: permission denied (EACCES)`;
  if (code === "ABORT_ERR") return `${program} timed out after ${STARTS_WITHIN_MS / 1000} seconds`;
  if (typeof code === "string") return message;
  const lines = `${stderr ?? ""}`.trim().split("\n");
  const reported = lines.map(line => inspected(() => JSON.parse(line).error) ?? line).join("\n");
  return reported || `${program} exited with ${signal ?? `status ${code}`}`;
}

/** Starts the node if it does not run, gives the environment a first policy, and says where the node is. `program` is `assent`, or the path to it. */
export async function localPlace(program: string, environment: string): Promise<Place> {
  const signal = AbortSignal.timeout(STARTS_WITHIN_MS);
  const { stdout } = await promisify(execFile)(program, ["--json", "local", "--environment", environment], {
    signal,
  }).catch((error: ExecFileException) => {
    throw new Error(`cannot start the local node: ${reasonOf(program, error)}`);
  });
  const { config, token_file: tokenFile } = JSON.parse(stdout) as { config: string; token_file: string };
  return readPlace(config, { tokenFile });
}
