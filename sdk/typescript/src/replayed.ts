// A recorded outcome as the result or the error that the agent saw.

import type { ApprovalStatus } from "./approvals.js";
import { denied, notRedeemed } from "./decision.js";
import * as errors from "./errors.js";
import { shown } from "./json.js";
import type { Json } from "./outputs.js";
import type { Replay, Slot } from "./replay.js";
import { InvalidArgument } from "./values.js";

export type Revive = (json: any) => unknown;

const UNAVAILABLE: Record<string, [typeof errors.ReplayError, string]> = {
  erased: [errors.ResultErased, "its arguments or result were erased"],
  size: [errors.ResultTooLarge, "its result was too large, so only a digest was recorded"],
  json: [errors.ResultNotJson, "its result was not JSON"],
  paused: [errors.OutcomeMissing, "it paused and was not resumed"],
  forbidden: [errors.ReplayError, "another subject wrote its data; read the recording with an auditor's credential"],
};

/** Returns or throws what a recorded call did. */
export function played(replay: Replay, { name, seq, outcome }: Slot, revive?: Revive): unknown {
  const fail = (kind: typeof errors.ReplayError, why: string) =>
    replay.fail(new kind(`${name} (entry ${seq}) cannot be replayed: ${why}`));
  const rebuilt = (value: unknown) => {
    try {
      if (revive) return revive(value);
    } catch (error) {
      throw fail(errors.ResultNotJson, `revive threw ${shown(error)}`);
    }
    if (!outcome.types?.length) return value;
    throw fail(
      errors.ResultNotJson,
      `JSON does not restore its ${outcome.types.join(", ")}; give the option \`revive\``,
    );
  };
  const thrown = () => errorOf(outcome, replay, why => fail(errors.ResultNotJson, why));
  async function* items(recorded: unknown): AsyncGenerator {
    if (!Array.isArray(recorded)) throw fail(errors.ResultTooLarge, "only the digest of its items was recorded");
    for (const item of recorded) yield rebuilt(item);
    if (outcome.type === "error") throw thrown();
  }
  if (outcome.mutated) {
    const dropped = `${name} (entry ${seq}) modified its context in the recording, and the replay does not; have the tool return the change, and apply it outside the guarded function`;
    process.emitWarning(dropped, { code: "ASSENT_CONTEXT_CHANGED" });
  }
  if (outcome.form?.endsWith("items")) return items(outcome.value ?? outcome.items ?? []);
  if (outcome.type === "result") return rebuilt(outcome.value);
  if (outcome.type === "error") throw thrown();
  if (outcome.answer?.decision_id && !outcome.answer.detail) {
    const lacks = `the recording lacks the explanation of the denial of ${name}, so the agent sees only its codes`;
    process.emitWarning(lacks, { code: "ASSENT_DETAIL_MISSING" });
  }
  if (outcome.type === "denied") throw (outcome.stage === "redemption" ? notRedeemed : denied)(outcome.answer);
  if (outcome.type === "waits") {
    throw new errors.WaitsForApproval(
      outcome.approval_id,
      async () => recordedStatus(replay, outcome.approval_id),
      false,
      outcome.question,
      async () => undefined,
    );
  }
  throw fail(...(UNAVAILABLE[outcome.why] ?? [errors.OutcomeMissing, "no outcome was recorded"]));
}

export function recordedStatus(replay: Replay, approvalId: string): ApprovalStatus {
  return (replay.recording.approvals[approvalId] ?? "pending") as ApprovalStatus;
}

/** An error of the recorded class. With any other, the agent's `instanceof` would take another path. */
function errorOf(
  { error: text, exception = {} }: Json,
  replay: Replay,
  fail: (why: string) => Error,
  isNested = false,
): unknown {
  if ("value" in exception) return exception.value;
  const [, first = "", rest = ""] = /^(\w*): (.*)$/s.exec(text) ?? [];
  const { classes: [name] = [first], message = rest, attributes = {}, nested = {}, omitted = [] } = exception;
  const known = [...replay.options.errors, ...Object.values(errors), InvalidArgument, Reflect.get(globalThis, name)];
  const listed = known.find(each => each?.name === name && (each === Error || each.prototype instanceof Error));
  // Libraries rarely export the classes of causes.
  const kind = listed ?? (isNested ? Error : undefined);
  if (!kind) return fail(`it threw ${text}; list the class ${name} in the replay's option \`errors\``);
  if (kind === DOMException) return new DOMException(message, attributes.name);
  // Constructors take other arguments than the message.
  const error: Error = Reflect.construct(Error, [message], kind);
  for (const [key, value] of Object.entries(attributes)) {
    if (key !== "name" || error.name !== value)
      Object.defineProperty(error, key, { value, writable: true, enumerable: true, configurable: true });
  }
  const define = (key: string, value: unknown) =>
    Object.defineProperty(error, key, { value, writable: true, configurable: true });
  const inner = (each: Json) => errorOf(each, replay, fail, true);
  for (const [key, value] of Object.entries<Json>(nested))
    define(key, Array.isArray(value) ? value.map(inner) : inner(value));
  for (const key of omitted) {
    // No substitute would be right.
    const get = () => {
      throw fail(`the property ${key} of its ${name} was not JSON, and was not recorded`);
    };
    Object.defineProperty(error, key, { get, set: value => void define(key, value), configurable: true });
  }
  if (error instanceof errors.WaitsForApproval) {
    error.wait = async () => recordedStatus(replay, error.approvalId);
    error.answer = async () => undefined;
  }
  return error;
}
