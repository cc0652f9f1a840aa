// What the caller of a guarded tool can hear. Each message is written for the model: it says whether the tool ran, why not, and what to do.

import type { ApprovalStatus, WaitOptions } from "./approvals.js";
import type { GovernedCall } from "./replay.js";
import type { Problem, ReasonCode } from "./wire.js";

/** What happened, as the rest of a sentence about an inner call. */
const predicates = new WeakMap<AssentError, string>();

/** Every error of this package. */
export abstract class AssentError extends Error {
  /** The tool whose call was stopped, where that was an inner call. */
  inner = "";
  /** The guarded tool that made this call, if any. It was started, so calling it again may repeat an effect. */
  outer = "";

  override get name(): string {
    return this.constructor.name;
  }

  /** What to tell the model. */
  forModel(): string {
    return this.message;
  }
}

/** Rewrites the text for a call made inside `outer`: the model would take "this call did not run" to mean that one. */
export function nest(error: AssentError, outer: string, inner = ""): void {
  if (error.outer) return;
  Object.assign(error, { outer, inner });
  const predicate = predicates.get(error);
  if (!predicate) return;
  error.message =
    `\`${outer}\` was started and may have had effects. Its inner ${inner ? `call of \`${inner}\`` : "request"} ${predicate} ` +
    `Calling \`${outer}\` again would repeat those effects: tell the user first.`;
}

/** The call was denied. Nothing ran. */
export class Denied extends AssentError {
  constructor(
    message: string,
    /** The reasons, by number and name. */
    readonly codes: readonly ReasonCode[],
    /** Which argument or rule was against the call, in few words; empty where the ledger does not say. */
    readonly detail = "",
    /** The share of the contract's predicates that passed, in thousandths; absent if none was evaluated. */
    readonly passRatioMilli?: number,
    /** The entry of the ledger that denies it. */
    readonly seq = 0,
  ) {
    super(message);
    predicates.set(this, `was denied. ${message.replace(/^This call (was denied and )?did not run[.:] /, "")}`);
  }
}

/** The call waits for people. Nothing ran; the same call, asked again once they have agreed, does. */
export class WaitsForApproval extends AssentError {
  readonly #wait: ((options?: WaitOptions) => Promise<ApprovalStatus>) | undefined;
  readonly #answer: ((text: string) => Promise<void>) | undefined;

  constructor(
    /** What the people answer. */
    readonly approvalId: string,
    wait?: (options?: WaitOptions) => Promise<ApprovalStatus>,
    /** Whether this client has already run an identical call in this run, as when a framework replays a step. */
    readonly alreadyRan = false,
    /** An approver's unanswered question, or an empty string. See `answer`. */
    readonly question = "",
    answer?: (text: string) => Promise<void>,
  ) {
    const command = `assent approval resolve ${approvalId} approve`;
    const waits = `waits for approval ${approvalId}. Tell the user that a person has to approve it (\`${command}\`)`;
    const again = `waits for approval ${approvalId} (\`${command}\`), which is needed only to repeat the effect.`;
    const asks =
      question &&
      ` An approver asks: ${JSON.stringify(question)} Reply with the tool \`answer_approver\` if you have it; otherwise pass the question to the user.`;
    super(
      alreadyRan
        ? `An identical call already ran and succeeded. This repetition was not run: it ${again} Tell the user.${asks}`
        : `This call did not run yet: it ${waits}, and call again with the same arguments once it is given.${asks}`,
    );
    predicates.set(this, alreadyRan ? `already ran earlier. Its repetition ${again}${asks}` : `${waits}.${asks}`);
    this.#wait = wait;
    this.#answer = answer;
  }

  /** Records the answer to `question`, which the approvers read. A question takes one answer. */
  async answer(text: string): Promise<void> {
    if (!this.#answer) throw new Error("this error has no connection to the ledger; use assent.answer(id, text)");
    return this.#answer(text);
  }

  /** `pending`, `approved`, `denied`, `expired` or `void`. Asking is not recorded. */
  status(): Promise<ApprovalStatus> {
    return this.wait({ timeoutMs: 0 });
  }

  /** Waits while the approval is pending, and returns its status. Then make the call again. */
  async wait(options?: WaitOptions): Promise<ApprovalStatus> {
    if (!this.#wait) throw new Error("this error has no connection to the ledger; use assent.waitForApproval(id)");
    return this.#wait(options);
  }
}

/** The ledger gave no decision. Nothing ran. */
export class NotDecided extends AssentError {
  constructor(
    /** A stable name of what went wrong. */
    readonly code: string,
    /** What became of the request: whether it may be on the record. */
    readonly write: Problem["write"],
    readonly why: string,
    options?: ErrorOptions,
  ) {
    super(`This call did not run, because the ledger did not decide it: ${why} (${code}). Tell the user.`, options);
    predicates.set(this, `was not decided: ${why} (${code}).`);
  }
}

/** The tool was started, and what came of it is not on the record. Its result is withheld; what it threw is the `cause`. */
export class NotRecorded extends AssentError {
  constructor(why: string, options?: ErrorOptions) {
    super(
      `This call was started and may have had its effect, but its outcome could not be recorded: ${why}. ` +
        "Do not repeat the call. Tell the user.",
      options,
    );
  }
}

/** For tools to throw when surely nothing has happened. Anything else that they throw leaves the outcome unknown. */
export class NotDone extends Error {
  override readonly name = "NotDone";
}

/** For tools to throw when they pause, such as to ask their user. One identical call in the same run resumes the call. */
export class Suspended extends Error {
  override readonly name = "Suspended";
}

/** A message cannot be read, or fails verification. Do not act on it. */
export class InvalidMessage extends AssentError {
  constructor(
    readonly seq: number,
    why: string,
  ) {
    super(`The message ${seq} must not be used: ${why}.`);
  }
}

/** A replay cannot continue. It is no `AssentError`, because it is for the developer and never for the model. */
export class ReplayError extends Error {
  override get name(): string {
    return this.constructor.name;
  }
}

/** The agent does not make the recorded calls. `recorded` is absent for an extra call, and `replayed` for a missing one. */
export class ReplayDifference extends ReplayError {
  constructor(
    message: string,
    readonly recorded: GovernedCall | undefined,
    readonly replayed: GovernedCall | undefined,
  ) {
    super(message);
  }
}

/** The arguments or the result of a recorded call were erased. */
export class ResultErased extends ReplayError {}
/** Only the digest of a result was recorded. */
export class ResultTooLarge extends ReplayError {}
/** A result or an error was not JSON, or cannot be rebuilt from its JSON. */
export class ResultNotJson extends ReplayError {}
/** The recorded call has no outcome, as after a crash. */
export class OutcomeMissing extends ReplayError {}

/** Keeps the names of error classes, which programs and recordings rely on, in a minified bundle. */
export function keepNames(classes: Record<string, object>): void {
  for (const [value, kind] of Object.entries(classes)) Object.defineProperty(kind, "name", { value });
}

keepNames({ Denied, WaitsForApproval, NotDecided, NotRecorded, NotDone, Suspended, InvalidMessage });
keepNames({ ReplayError, ReplayDifference, ResultErased, ResultTooLarge, ResultNotJson, OutcomeMissing });
