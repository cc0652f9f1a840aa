// From a decision to the outcome of its call: redeem, run, complete.

import { types } from "node:util";
import { advice } from "./advice.js";
import { answerApprover, waitForApproval } from "./approvals.js";
import { noticeOf } from "./changes.js";
import { Denied, NotDecided, NotDone, NotRecorded, WaitsForApproval } from "./errors.js";
import { isPause } from "./frameworks.js";
import { inspected, isExact, memberText, outputText, shown } from "./json.js";
import type { Answer, Ledger } from "./ledger.js";
import { failure, type Json, type Marks, mediaType, standIn, typeNames } from "./outputs.js";
import { refuseInReplay } from "./replay.js";
import { requestId } from "./request_id.js";
import { type Usage, wireUsage } from "./usage.js";
import type { CompleteRequest, EvaluateRequest, EvaluateResponse, ReasonCode } from "./wire.js";

/** How many times the deadline an outcome may take: the effect is there, and a result that is withheld is worse than a late one. */
const COMPLETE_PATIENCE = 4;

/** The output of a tool that has paused. */
export const PAUSED = { paused: "the framework runs the tool again when it resumes" };

export type Verdict = NonNullable<EvaluateResponse["verdict"]>;

/** What identifies a call, in its evaluation and in its redemption. */
export type Call = Required<Pick<EvaluateRequest, "environment" | "subject" | "tool" | "inputs_base64">> &
  Pick<EvaluateRequest, "context" | "agent">;

/** A decision that is on the record. */
export class Decision {
  /** What is enforced; differs from the verdict of `answer` where policy is only observed. */
  readonly verdict: Verdict;
  /** The tool that may run: the one that was asked for, or the one that policy has put in its place. */
  readonly tool: string;
  /** The arguments that may run: those that were asked for, or those that policy or people have put in their place. */
  readonly inputs: unknown;
  /** The share of the contract's predicates that passed, in thousandths; absent if none was evaluated. */
  readonly passRatioMilli: number | undefined;
  /** For the model: how an approver or a rule changed the call, if one did. */
  readonly notice: string;
  /** The whole answer. */
  readonly answer: EvaluateResponse;
  readonly #ledger: Ledger;
  readonly #asked: Call;
  readonly #call: Call;

  constructor(ledger: Ledger, call: Call, { answer, text }: Answer<EvaluateResponse>) {
    this.#ledger = ledger;
    this.#asked = call;
    this.answer = answer;
    this.passRatioMilli = (answer as Json).pass_ratio_milli;
    // What is not known is not allowed.
    this.verdict = answer.terms?.effective ?? answer.verdict ?? "deny";
    this.#call = this.verdict === "compute" ? this.#replacement(call, text) : call;
    this.tool = this.#call.tool;
    this.inputs = JSON.parse(Buffer.from(this.#call.inputs_base64, "base64").toString("utf8"));
    const requested = this.#call !== call && JSON.parse(Buffer.from(call.inputs_base64, "base64").toString("utf8"));
    this.notice = noticeOf(call.tool, requested, answer);
  }

  /** What policy or people have put in the call's place. Its exact text counts: the redemption is about those bytes. */
  #replacement(call: Call, text: string): Call {
    const inputs = memberText(memberText(text, "terms") ?? "{}", "replacement_inputs");
    if (!inputs || !isExact(inputs)) {
      throw this.refused("the policy's replacement arguments are missing, or contain numbers too large for JavaScript");
    }
    return { ...call, tool: this.answer.terms?.replacement_tool || call.tool, inputs_base64: base64(inputs) };
  }

  /** An error for a call that may run, but cannot here. */
  refused(why: string): Denied {
    return new Denied(`This call did not run: ${why}. Tell the user.`, this.answer.codes);
  }

  /** Throws unless the call may run. */
  assertRuns(): void {
    const { terms } = this.answer;
    if (this.verdict === "allow" || this.verdict === "compute") return;
    if (this.verdict === "escalate") {
      const id = terms?.approval_id ?? "";
      throw new WaitsForApproval(
        id,
        options => waitForApproval(this.#ledger, id, options),
        false,
        this.answer.question,
        text => answerApprover(this.#ledger, this.#asked.subject, id, text),
      );
    }
    throw denied(this.answer);
  }

  /** Asks to run the call now, once. Throws unless it may; only then make it, and with exactly `tool` and `inputs`. */
  async redeem(): Promise<Execution> {
    this.assertRuns();
    // A decision that is redeemed already belongs to a live call.
    if (!this.answer.redemption)
      refuseInReplay(this.tool, "after `redeem` the caller would run the tool; use `tool` or `call`");
    const { decision_id = "", seq, request_salt = "", request_id, run_id, receipt } = this.answer;
    const { environment, tool } = this.#asked;
    await this.#ledger.prove(receipt, {
      entry: { type: "dare.policy.decision", seq: String(seq), event_id: decision_id, run_id },
      body: { effective: this.verdict, request_id, environment, tool },
    });
    const request = { request_id: requestId(), decision_id, seq, request_salt, call: this.#call };
    const redemption = this.answer.redemption ?? (await this.#ledger.ask("/v1/redeem", request)).answer;
    if (redemption.verdict === "allow") {
      const entry = { type: "dare.tool.request", seq: String(redemption.seq) };
      await this.#ledger.prove(redemption.receipt, { entry, body: { verdict: "allow", decision_id } });
      return new Execution(this.#ledger, { decision_id, seq }, { name: this.tool, runId: run_id ?? "" });
    }
    throw notRedeemed(redemption);
  }
}

class NotSuspended extends Error {}

/** A call that was redeemed, and may run once. */
export class Execution {
  readonly #ledger: Ledger;
  readonly #decision: Pick<CompleteRequest, "decision_id" | "seq">;
  readonly #about: { name: string; runId: string };
  readonly #since = performance.now();
  #usage: CompleteRequest["usage"];

  constructor(
    ledger: Ledger,
    decision: Pick<CompleteRequest, "decision_id" | "seq">,
    about: { name: string; runId: string },
  ) {
    this.#about = about;
    this.#ledger = ledger;
    this.#decision = decision;
  }

  /** Sets the actual usage, which replaces the call's reservation in budgets when the outcome is recorded. */
  withUsage(usage: Usage | undefined): this {
    this.#usage = usage && wireUsage(usage);
    return this;
  }

  /** Runs the tool and records what came of it. Only then its result is given out. When one that only reads fails, surely nothing has happened. */
  async run<R>(body: () => R, onlyReads = false): Promise<Awaited<R>> {
    const failed = onlyReads ? "failure" : "unknown";
    let result: Awaited<R>;
    let status: "success" | "failure" | "unknown";
    try {
      result = await body();
      if (types.isGeneratorObject(result)) {
        throw new TypeError("the tool has returned a generator, which would run after its outcome was recorded");
      }
      status = saysFailed(result) ? failed : "success";
    } catch (error) {
      if (isPause(error)) await this.complete("suspended", PAUSED, error);
      else await this.complete(error instanceof NotDone ? "failure" : failed, failure(error), error);
      throw error;
    }
    await this.complete(status, result);
    return result;
  }

  /**
   * Records the outcome. `failure` means that surely nothing has happened; when nobody can know, it is `unknown`. After `suspended`, one
   * identical call in the same run resumes the call.
   */
  async complete(
    status: NonNullable<CompleteRequest["status"]>,
    output?: unknown,
    cause?: unknown,
    known: Marks = {},
  ): Promise<void> {
    if (status !== "suspended") return this.#record(status, output, cause, known);
    if (!(await this.suspend(output, cause, known))) await this.#record("not-observed", output, cause, known);
  }

  /** Records a pause. Returns false, and the call is still running, if the ledger is too old for that or has reached its limit. */
  async suspend(output?: unknown, cause?: unknown, known: Marks = {}): Promise<boolean> {
    try {
      await this.#record("suspended", output, cause, known);
      return true;
    } catch (error) {
      if (error instanceof NotSuspended) return false;
      throw error;
    }
  }

  async #record(
    status: NonNullable<CompleteRequest["status"]>,
    output: unknown,
    cause: unknown,
    known: Marks,
  ): Promise<void> {
    const marks: Marks = { types: typeNames(output), lost: standIn(output) && "no", ...known };
    // Without a payload there would be no media type for the marks.
    const recorded = output === undefined && (known.inner?.length || known.mutated) ? null : output;
    if (recorded === null && output === undefined) marks.form = "void";
    const [text, decisionSeq] = [outputText(recorded, marks), this.#decision.seq ?? 0];
    const request: CompleteRequest = {
      request_id: requestId(),
      ...this.#decision,
      status,
      usage: this.#usage,
      duration_ms: Math.round(performance.now() - this.#since),
      ...(text === undefined ? {} : { output_base64: base64(text), content_type: mediaType(marks, decisionSeq) }),
    };
    const { answer } = await this.#ledger.ask("/v1/complete", request, COMPLETE_PATIENCE).catch((error: unknown) => {
      const isOlder = error instanceof NotDecided && ["MALFORMED", "NEEDS_KERNEL"].includes(error.code);
      if (status === "suspended" && isOlder) throw new NotSuspended();
      throw new NotRecorded(error instanceof NotDecided ? error.code : shown(error), { cause: cause ?? error });
    });
    if (answer.verdict !== "allow")
      throw status === "suspended" ? new NotSuspended() : new NotRecorded(named(answer.codes), { cause });
    const event = { ...this.#about, status, durationMs: request.duration_ms ?? 0, decisionSeq, seq: answer.seq };
    this.#ledger.outcomes.emit(() => ({ ...event, output: text && JSON.parse(text) }));
  }
}

export function denied({ codes, detail, seq, pass_ratio_milli: milli }: Json): Denied {
  const whatNow = advice(
    codes,
    "Change the call accordingly or continue without it; the same call will be denied again.",
  );
  const because = detail ? `${detail.replace(/\.$/, "")}. ` : "";
  const ratio = milli === undefined ? "" : ` (contract pass ratio ${(milli / 1000).toFixed(3)})`;
  const why = `${because}Reason: ${named(codes)}${ratio}. ${whatNow} (Entry ${seq} of the ledger.)`;
  return new Denied(`This call was denied and did not run. ${why}`, codes, detail, milli, seq);
}

export function notRedeemed({ codes, seq }: Json): Denied {
  const why = `${named(codes)}. ${advice(codes, "Call again for a new decision.")}`;
  return new Denied(
    `This call did not run. It was allowed, but may not run any more: ${why}`,
    codes,
    "",
    undefined,
    seq,
  );
}

/** Whether a result says itself that the tool has failed, as those of MCP servers can, and LangChain's messages. */
export function saysFailed(result: unknown): boolean {
  const member = (name: string): unknown => inspected(() => Object(result)[name]);
  return member("isError") === true || (member("status") === "error" && member("tool_call_id") !== undefined);
}

export function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

function named(codes: readonly ReasonCode[]): string {
  return codes.map(({ number, name }) => `${number} ${name ?? ""}`.trim()).join(", ");
}
