// Application events, such as deployments.

import { NotDecided } from "./errors.js";
import { type Id, userName } from "./names.js";
import { jsonOf, type Operations } from "./operations.js";
import type { Json } from "./outputs.js";
import { replayOf } from "./replay.js";
import { requestId } from "./request_id.js";

const ENTRY_TYPE = "assent.application.event";

/** An application event. Only `data` and `endUser` can be erased later. */
export interface ApplicationEvent {
  /** What happened, such as `deploy.finished`. */
  type: string;
  actor?: string | undefined;
  target?: string | undefined;
  outcome?: "success" | "failure" | "denied" | "unknown" | undefined;
  /** By default the end user of the enclosing run. */
  endUser?: Id | undefined;
  data?: unknown;
  source?: string | undefined;
  /** For 24 hours, an event with a known source and id is not recorded again. */
  id?: string | undefined;
  time?: Date | string | undefined;
}

/** A CloudEvent in its JSON form. */
export interface CloudEvent {
  specversion: string;
  type: string;
  source: string;
  id: string;
  [attribute: string]: unknown;
}

/** An event's place in the ledger. In a replay nothing is recorded, and `seq` is 0. */
export interface RecordedEvent {
  seq: number;
  /** Whether the ledger already had it. */
  replayed: boolean;
  receipt: string;
}

export async function record(
  { ledger, runs }: Operations,
  events: readonly (ApplicationEvent | CloudEvent)[],
): Promise<RecordedEvent[]> {
  if (!Array.isArray(events)) throw new TypeError("recordAll takes a list of events; for one event, use record");
  const sent: Json[] = events.map(event => {
    if (typeof event !== "object" || !event) throw new TypeError("an event is an object with a type");
    if (event.enduser != null) return jsonOf(event);
    const { endUser, ...rest } = event;
    return jsonOf({ end_user: endUser == null ? runs.user : userName(endUser), ...rest });
  });
  if (!sent.length || replayOf("an event", runs.current?.id)) {
    return sent.map(() => ({ seq: 0, replayed: true, receipt: "" }));
  }
  const results: RecordedEvent[] = (await ledger.post("/v1/events", { request_id: requestId(), events: sent })).results;
  if (results.length !== sent.length) {
    throw new NotDecided("PROTOCOL", "outcome-unknown", `${results.length} results for ${sent.length} events`);
  }
  for (const [index, { seq, receipt }] of results.entries()) {
    const { type, id } = sent[index]!;
    const body = { type: String(type), ...(id && { id: String(id) }) };
    await ledger.prove(receipt, { entry: { type: ENTRY_TYPE, seq: String(seq) }, body });
  }
  return results;
}
