// Callbacks that observe decisions and outcomes, for logs and metrics. They cannot change either.

import { noticeOf } from "./changes.js";
import { shown } from "./json.js";
import type { Json } from "./outputs.js";

/** A recorded decision about a tool call, a memory access, a message or a lease. */
export interface DecisionEvent {
  /** The tool, or an operation such as `memory write`. */
  name: string;
  arguments: unknown;
  /** The enforced verdict. */
  verdict: string;
  codes: string[];
  detail: string;
  passRatioMilli: number | undefined;
  runId: string;
  seq: number;
  /** For the model: how an approver or a rule changed the call, if one did. */
  notice?: string;
}

/** The recorded outcome of a tool call. */
export interface OutcomeEvent {
  name: string;
  status: string;
  /** The recorded JSON. */
  output: unknown;
  durationMs: number;
  runId: string;
  decisionSeq: number;
  seq: number;
}

export function decisionEvent(name: string, args: unknown, runId: string, answer: Json): DecisionEvent {
  return {
    name,
    arguments: structuredClone(args),
    verdict: answer.terms?.effective ?? answer.verdict ?? "deny",
    codes: answer.codes.map((code: Json) => code.name),
    detail: answer.detail ?? "",
    passRatioMilli: answer.pass_ratio_milli,
    runId: answer.run_id ?? runId,
    seq: answer.seq,
    notice: noticeOf(name, args, answer),
  };
}

export class Hooks<E> {
  readonly #callbacks = new Set<(event: E) => unknown>();

  add(callback: (event: E) => unknown): () => void {
    if (typeof callback !== "function") throw new TypeError("a hook is a function");
    this.#callbacks.add(callback);
    return () => void this.#callbacks.delete(callback);
  }

  emit(event: () => E): void {
    const warn = (error: unknown) =>
      process.emitWarning(`a hook failed: ${shown(error)}`, { code: "ASSENT_HOOK_FAILED" });
    for (const callback of [...this.#callbacks]) (async () => callback(event()))().catch(warn);
  }
}
