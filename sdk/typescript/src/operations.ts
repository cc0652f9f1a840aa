// Governed operations other than tool calls: each is performed on the ledger, or answered by a replay.

import { base64, denied } from "./decision.js";
import { Denied, NotRecorded } from "./errors.js";
import { attributed } from "./executor.js";
import { decisionEvent } from "./hooks.js";
import { shown } from "./json.js";
import type { Ledger } from "./ledger.js";
import { given, type Json, noteEntry } from "./outputs.js";
import { OPERATION_TYPE } from "./recording.js";
import { type GovernedCall, replayOf } from "./replay.js";
import { played, type Revive } from "./replayed.js";
import { requestId } from "./request_id.js";
import type { Runs } from "./runs.js";
import { type Label, taintLabel } from "./taint.js";
import { snapshot } from "./values.js";

const PAYLOAD_BYTES_MAX = 1 << 20;

export class Operations {
  #identity: Json | undefined;

  constructor(
    readonly ledger: Ledger,
    readonly runs: Runs,
    readonly environment: string,
    readonly subject: string,
  ) {}

  /** `perform` returns the JSON that a recording has for the call. */
  async do<T>(
    call: GovernedCall,
    perform: (runId: string) => Promise<T>,
    revive?: (types: string[]) => Revive,
  ): Promise<T> {
    try {
      const replay = replayOf(call.name, this.runs.current?.id);
      if (!replay) return await perform(this.runs.scopeOf(call.name).id);
      const slot = await replay.answer(call);
      if (slot.outcome.why === "missing") await replay.linger();
      return played(replay, slot, revive?.(slot.outcome.types ?? [])) as T;
    } catch (error) {
      throw attributed(error, call.name);
    }
  }

  /** `do` for an operation whose own entries, if any, do not suffice for a replay. A step of the run records its result. */
  noted<T>(call: GovernedCall, perform: (runId: string) => Promise<T>): Promise<T> {
    return this.do(call, async runId => {
      const note = (outcome: Json) =>
        this.note(call, runId, { arguments: call.arguments, options: call.options, outcome });
      const value = await perform(runId).catch(async (error: unknown) => {
        // The run itself may be the reason, and then accepts no step either.
        if (error instanceof Denied) await note(denialOf(error)).catch(() => undefined);
        throw error;
      });
      await note({ type: "result", value });
      return value;
    });
  }

  /** Requests a ruling whose entry has this `type`. Throws unless it is a proven allow. */
  async rule(call: GovernedCall, runId: string, path: string, request: Json, type: string): Promise<Json> {
    const request_id = requestId();
    const answer = await this.ledger.post(path, { ...request, request_id });
    noteEntry(answer.seq);
    this.ledger.decisions.emit(() => decisionEvent(call.name, call.arguments, runId, answer));
    if (answer.verdict !== "allow") throw denied(answer);
    const verdict = type === "dare.memory.access" ? { effective: "allow" } : { verdict: "allow" };
    const body = type.startsWith("assent.capability") ? verdict : { ...verdict, request_id };
    await this.ledger.prove(answer.receipt, {
      entry: { type, seq: String(answer.seq), event_id: answer.event_id },
      body,
    });
    return { ...answer, details: Object.fromEntries(answer.details.map(({ name, value }: Json) => [name, value])) };
  }

  /** Records a step that describes an operation. The implicit run cannot be replayed, and gets none. */
  async note(call: GovernedCall, runId: string, content: Json, query = 0): Promise<void> {
    if (!runId) return;
    const fits = Buffer.byteLength(JSON.stringify(content)) <= PAYLOAD_BYTES_MAX;
    const step = {
      kind: "retrieval",
      source: call.name.replace(" ", "."),
      content_type: OPERATION_TYPE + (query ? `; query=${query}` : ""),
    };
    const answer = await this.step(
      runId,
      step,
      fits ? content : { ...content, outcome: { type: "unavailable", why: "size" } },
    ).catch(error => {
      throw new NotRecorded(error.code ?? shown(error), { cause: error });
    });
    noteEntry(answer.first_seq + answer.entries - 1);
  }

  /** `content` is JSON data, or the exact bytes. */
  step(runId: string, step: Json, content: unknown): Promise<Json> {
    const request = {
      ...given({ ...step, subject: this.subject }),
      request_id: requestId(),
      content_base64: Buffer.isBuffer(content) ? content.toString("base64") : encoded(content),
    };
    return this.ledger.post(`/v1/runs/${encodeURIComponent(runId)}/steps`, request);
  }

  /** The ledger's `origin`, and the `tenant` and `subject` for which this client acts. */
  async identity(): Promise<Json> {
    if (this.#identity) return this.#identity;
    const { tenant, subject } = (await this.ledger.get("/v1/whoami")).answer;
    return (this.#identity = { origin: await this.ledger.origin(), tenant, subject: this.subject || subject });
  }

  /** The given labels and those of `assent.taint`. */
  labels(labels: readonly Label[] = []): Label[] {
    if (!Array.isArray(labels)) throw new TypeError("labels is a list");
    labels.forEach(taintLabel);
    return [...new Set<Label>([...labels, ...this.runs.currentLabels])].sort();
  }
}

export function denialOf({ codes, seq }: Denied): Json {
  return { type: "denied", answer: { codes, seq } };
}

/** A value as JSON data, converted like a tool's argument. */
export function jsonOf(value: unknown): any {
  return (snapshot({ value }).json as Json).value ?? null;
}

export function encoded(json: unknown): string {
  return base64(JSON.stringify(json));
}
