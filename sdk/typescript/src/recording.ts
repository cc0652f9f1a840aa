// The governed calls of a run with their outcomes, read from the ledger or from a file. Both SDKs use the same file format.

import { readFileSync, writeFileSync } from "node:fs";
import { NotDecided, ReplayError } from "./errors.js";
import { isPlain, memberText, shown } from "./json.js";
import type { Ledger } from "./ledger.js";
import { given, type Json, parameters, standIn } from "./outputs.js";
import { REASONS } from "./reasons.js";

const FORMAT = "assent/recording/1";
export const MODEL_TYPE = "application/vnd.assent.model+json";
export const OPERATION_TYPE = "application/vnd.assent.operation+json";
const APPROVAL_STATUSES: Json = { used: "approved", denied: "denied", expired: "expired", void: "void" };

/** A recorded run. It contains the run's arguments and results in plain text. */
export class Recording {
  /** Each has `seq`, `end`, `name`, `arguments`, `options` and `outcome`. */
  calls: Json[] = [];
  approvals: Record<string, string> = {};
  /** The last values of `Run.model`: `model_id`, `model_version`, `seed`, `temperature`, `decoding`. */
  model: Json = {};
  /** The values of `Run.step`: `kind`, `source`, `content`. */
  steps: Json[] = [];

  constructor(readonly runId: string) {}

  /** Writes a file that can be replayed without a ledger. */
  save(path: string | URL): void {
    const { runId, ...rest } = this;
    writeFileSync(path, `${JSON.stringify({ format: FORMAT, run_id: runId, ...rest }, null, 1)}\n`, { mode: 0o600 });
  }

  static load(path: string | URL): Recording {
    try {
      const file = JSON.parse(readFileSync(path, "utf8").replace(/^\uFEFF/, ""));
      if (file?.format !== FORMAT) throw new Error(`its format is not ${FORMAT}`);
      const [isText, isList, isWhole] = [
        (value: unknown) => typeof value === "string",
        Array.isArray,
        Number.isInteger,
      ];
      checkMembers("it", file, { run_id: isText, calls: isList, approvals: isPlain, model: isPlain, steps: isList });
      const { run_id, calls, approvals, model, steps } = file;
      for (const [at, call] of calls.entries()) {
        checkMembers(`call ${at + 1}`, call, {
          seq: isWhole,
          end: isWhole,
          name: isText,
          options: isPlain,
          outcome: isPlain,
        });
        checkMembers(`the outcome of call ${at + 1}`, call.outcome, { type: isText });
      }
      return Object.assign(new Recording(run_id), { calls, approvals, model, steps });
    } catch (error) {
      throw new ReplayError(`cannot read the recording ${path}: ${shown(error)}`, { cause: error });
    }
  }
}

function checkMembers(what: string, value: Json | null, checks: Record<string, (member: unknown) => boolean>): void {
  const [wrong] = Object.entries(checks).find(([name, isValid]) => !isValid(value?.[name])) ?? [];
  if (wrong) throw new Error(`${what} has no valid ${wrong}`);
}

/** A payload that the ledger does not return. Its message is the `why` of the outcome. */
class Unavailable extends Error {}

function unavailable(error: unknown): Json {
  if (error instanceof Unavailable) return { type: "unavailable", why: error.message };
  throw error;
}

/** Reads a run. Nothing is recorded. */
export async function fetchRecording(ledger: Ledger, subject: string, runId: string): Promise<Recording> {
  const leaves: Json[] = [];
  try {
    for (let from: number | undefined = 0; from !== undefined;) {
      const { answer }: Json = await ledger.get("/v1/entries", { run_id: runId, from_seq: from, limit: 1000 });
      if (answer.omits_expired) {
        throw new ReplayError(`entries of the run ${runId} have expired, so its recording would be incomplete`);
      }
      leaves.push(...answer.entries.flatMap(({ leaf }: Json) => (leaf ? [JSON.parse(leaf)] : [])));
      from = answer.next_from_seq;
    }
    const tenants = new Set(leaves.map(leaf => leaf.tenant)).size;
    if (tenants === 0) throw new ReplayError(`the ledger has no run ${runId} in this credential's tenant`);
    if (tenants > 1) throw new ReplayError(`several tenants have a run ${runId}; use a credential of one tenant`);
    return await new Reader(ledger, subject, new Recording(runId)).read(leaves);
  } catch (error) {
    if (!(error instanceof NotDecided)) throw error;
    throw new ReplayError(`cannot read the run ${runId} (${error.code})`, { cause: error });
  }
}

/** Assembles a recording from a run's entries and their payloads. */
class Reader {
  readonly #inner = new Set<number>();
  /** The entries during a tool with too many inner calls to list: each is an inner or a parallel call. */
  readonly #optional = new Set<number>();
  readonly #responses = new Map<number, Json>();
  readonly #refused = new Map<number, Json>();
  /** The operations that steps describe, by the position of the step or of its query. */
  readonly #notes = new Map<number, Json>();
  /** The decision that resumed each suspended one. */
  readonly #resumptions = new Map<number, number>();
  /** By call id. The agent's wait follows a void approval to its successor. */
  readonly #approvals = new Map<string, string[]>();
  readonly #granted = new Set<string>();
  /** The vote with each approval's unanswered question, at the entry that is being read. */
  readonly #questions = new Map<string, Json>();

  constructor(
    readonly ledger: Ledger,
    readonly subject: string,
    readonly recording: Recording,
  ) {}

  async read(leaves: Json[]): Promise<Recording> {
    for (const at of leaves.keys()) await this.#index(leaves, at);
    const [requests, calls] = [new Set<string>(), [] as Json[]];
    for (const leaf of leaves) {
      const [seq, { type, body }] = [Number(leaf.seq), leaf];
      const isDecision = type === "dare.policy.decision";
      // A vote can have the waiting request decided again. The agent saw that decision only if it ran the call.
      const isUnseen = isDecision && requests.has(body.request_id) && !this.#responses.has(seq);
      if (isDecision) requests.add(body.request_id);
      if (type === "dare.hitl.decision" && reference(leaf, "question")) this.#questions.set(body.approval, leaf);
      if (type === "assent.approval.answered") this.#questions.delete(body.approval);
      if (isUnseen || this.#inner.has(seq) || body.effects?.resumes) continue;
      const call: Json = {
        seq,
        end: seq,
        arguments: null,
        options: {},
        ...given({ optional: this.#optional.has(seq) }),
      };
      try {
        if (isDecision) await this.#toolCall(leaf, call);
        else if (type === "dare.agent.message") await this.#message(leaf, call);
        else if (["write", "read", "forget", "query"].includes(body.op)) await this.#memory(leaf, call);
        else Object.assign(call, this.#notes.get(seq));
      } catch (error) {
        call.outcome = unavailable(error);
      }
      if (call.name) calls.push(call);
    }
    const last = new Map(calls.map(call => [call.name, call.seq]));
    this.recording.calls = calls.filter(call => !(call.again && last.get(call.name) > call.seq));
    return this.recording;
  }

  async #index(leaves: Json[], at: number): Promise<void> {
    const leaf = leaves[at] ?? {};
    const [{ type, body }, decision] = [leaf, Number(leaf.body.decision)];
    // A later response is an admin's settlement.
    if (type === "dare.tool.response" && body.verdict === "allow" && !this.#responses.has(decision)) {
      this.#responses.set(decision, leaf);
      const { inner = "" } = parameters(reference(leaf, "output")?.content_type);
      for (const offset of inner.match(/\d+/g) ?? []) this.#inner.add(decision + Number(offset));
      for (let i = at; inner === "all" && Number(leaves[i]?.seq) > decision; i--)
        this.#optional.add(Number(leaves[i]?.seq));
    } else if (type === "dare.tool.request" && body.verdict !== "allow") this.#refused.set(decision, leaf);
    else if (body.effects?.resumes) this.#resumptions.set(Number(body.effects.resumes), Number(leaf.seq));
    else if (type === "dare.hitl.decision" && APPROVAL_STATUSES[body.status])
      this.#noteStatus(body, APPROVAL_STATUSES[body.status]);
    else if (/^assent\.approval\.(expired|void)$/.test(type)) this.#noteStatus(body, type.split(".")[2]);
    else if (type === "assent.run.step") await this.#step(leaf);
  }

  #noteStatus({ approval, decision, expires }: Json, status: string): void {
    // A grant becomes void only when the agent repeats the call, which is after its wait.
    if (status === "void" && this.#granted.has(approval)) return;
    if (expires) this.#granted.add(approval);
    const [{ approvals }, earlier] = [this.recording, this.#approvals.get(decision) ?? []];
    for (const each of [...earlier.filter(id => approvals[id] === "void"), approval]) approvals[each] = status;
    this.#approvals.set(decision, [...earlier, approval]);
  }

  async #step(leaf: Json): Promise<void> {
    const [{ kind, source = "" }, type = ""] = [leaf.body, reference(leaf, "step")?.content_type];
    const isOperation = type.startsWith(OPERATION_TYPE);
    const payload = this.#payload(leaf, "step", kind === "user-input");
    const content = await (kind === "user-input" ? payload.then(String) : payload).catch(error => {
      const outcome = unavailable(error);
      return isOperation ? { outcome } : null;
    });
    const { query } = parameters(type);
    if (type === MODEL_TYPE) this.recording.model = content ?? {};
    else if (!isOperation) this.recording.steps.push({ kind, source, content });
    else if (!query) this.#notes.set(Number(leaf.seq), { name: source.replace(".", " "), ...content });
    else {
      for (const seq of content.inner ?? []) this.#inner.add(seq);
      this.#notes.set(Number(query), { end: Number(leaf.seq), outcome: content.outcome });
    }
  }

  async #toolCall(leaf: Json, call: Json): Promise<void> {
    const { tool, effective, verdict, observe, request_id, pass_ratio_milli, effects = {} } = leaf.body;
    Object.assign(call, { name: tool, options: given({ on_behalf_of: effects.chain }) });
    const named = given({ approval_id: effects.approval, replacement_tool: effects.replacement_tool });
    const terms: Json = { effective, observe, constraints: [], obligations: [], ...named };
    const ids = { decision_id: leaf.event_id, run_id: leaf.run_id, request_id, replayed: true };
    call.decision = { ...denial(leaf).answer, ...ids, verdict, terms, ...given({ pass_ratio_milli }) };
    call.arguments = await this.#payload(leaf, "input");
    if (effective === "compute")
      terms.replacement_inputs = await this.#payload(leaf, "replacement").catch(error => void unavailable(error));
    // A resumed call is one call. A replay does not pause, so it ends where the agent first got control back.
    let last: number = call.seq;
    while (this.#resumptions.has(last)) last = Number(this.#resumptions.get(last));
    call.end = Number(this.#responses.get(call.seq)?.seq ?? call.seq);
    const [response, refused] = [this.#responses.get(last), this.#refused.get(last)];
    if (effective === "deny") {
      // The explanation of a denial is in no entry: the node derives it on request.
      const status = await this.ledger.get(`/v1/requests/${request_id}`, { subject: this.subject }).catch(error => {
        if (!(error instanceof NotDecided && error.write === "refused")) throw error;
      });
      call.outcome = {
        type: "denied",
        answer: Object.assign(call.decision, given({ detail: status?.answer.decision?.detail })),
      };
    } else if (effective === "escalate") {
      const vote = this.#questions.get(effects.approval);
      const question = vote && (await this.#payload(vote, "question", true).catch(error => void unavailable(error)));
      call.outcome = { type: "waits", approval_id: effects.approval, ...given({ question: question?.toString() }) };
    } else if (response) await this.#outcome(response, call);
    else if (refused) call.outcome = { ...denial(refused), stage: "redemption" };
    else throw new Unavailable("missing");
  }

  async #outcome(response: Json, call: Json): Promise<void> {
    const { form, lost, types, again, places, objects, mutated } = parameters(
      reference(response, "output")?.content_type,
    );
    // The consumer of a generator makes other calls before the generator ends.
    if (form?.endsWith("items")) call.end = call.seq;
    const value = await this.#payload(response, reference(response, "output_redacted") ? "output_redacted" : "output");
    const hasFailed = response.body.status !== "success";
    const members = hasFailed && isPlain(value) ? Object.keys(value) : [];
    const why =
      response.body.status === "suspended" || members.join() === "paused"
        ? "paused"
        : hasFailed && value === undefined
          ? "missing"
          : lost || standIn(value);
    if (again || why === "paused") call.again = true;
    if (why && why !== "no") throw new Unavailable(why);
    const isError = members.includes("error") && members.every(name => ["error", "exception", "items"].includes(name));
    const outcome = isError
      ? { type: "error", ...value }
      : { type: "result", value: form === "void" ? undefined : value };
    // The Python SDK restores a result with `places`, `objects` and `plain`.
    const marks = { form, types: types?.split("."), places, objects: Number(objects), plain: lost === "no" && !types };
    call.outcome = {
      ...outcome,
      ...given({ ...marks, mutated: Boolean(mutated) }),
      duration_ms: Number(response.body.duration_ms ?? 0),
    };
  }

  async #memory(leaf: Json, call: Json): Promise<void> {
    const {
      op,
      namespace,
      asked = {},
      classification,
      external,
      effective,
      value,
      expires,
      quarantined = false,
    } = leaf.body;
    call.name = `memory ${op === "query" ? "search" : op}`;
    const written = op === "write" ? { external, classification: classification !== "none" && classification } : {};
    const ttl_seconds = Number(asked.ttl_seconds);
    call.options = given({ ...written, clearance: asked.clearance, labels: labelsOf(asked.labels), ttl_seconds });
    const args: Json = { namespace };
    if (op === "query") args.query = await this.#payload(leaf, "query");
    else args.key = (await this.#payload(leaf, "key", true))?.toString() ?? leaf.body.key;
    if (op === "write") args.value = await this.#payload(leaf, "value");
    call.arguments = args;
    if (effective !== "allow") call.outcome = denial(leaf);
    else if (op === "query")
      Object.assign(call, this.#notes.get(call.seq) ?? { outcome: { type: "unavailable", why: "missing" } });
    else if (op === "read")
      call.outcome = { type: "result", value: await this.#content(leaf, value.commitment, value.entry) };
    else
      call.outcome = {
        type: "result",
        value: op === "write" ? { seq: call.seq, version: value.version, expires, quarantined } : null,
      };
  }

  async #message(leaf: Json, call: Json): Promise<void> {
    const { recipient, capabilities, recipient_run, expires_at, verdict, given: labels = [] } = leaf.body;
    call.name = "message send";
    // The envelope starts with its version, the length-prefixed `schema_version` and the sender's time.
    const envelope: Buffer = await this.#payload(leaf, "envelope", true);
    const sentMs = Number(envelope.readBigUInt64BE(5 + envelope.readUInt32BE(1))) / 1000;
    const ttl_seconds = Math.round((Date.parse(expires_at) - sentMs) / 1000);
    call.arguments = { recipient, payload: await this.#payload(leaf, "message") };
    call.options = given({
      capabilities,
      recipient_run,
      ttl_seconds,
      labels: labelsOf(labels.filter((each: Json) => !each.from)),
    });
    call.outcome = verdict === "allow" ? { type: "result", value: call.seq } : denial(leaf);
  }

  async #payload(leaf: Json, role: string, isExact = false): Promise<any> {
    const found = reference(leaf, role);
    if (found && !isExact && !/json *(;|$)/.test(found.content_type)) throw new Unavailable("json");
    return found && this.#content(leaf, found.commitment, leaf.seq, isExact);
  }

  async #content({ tenant }: Json, commitment: string, seq: string, isExact = false): Promise<unknown> {
    const { answer, text } = await this.ledger
      .get(`/v1/payloads/${commitment}`, { seq, tenant, subject: this.subject })
      .catch(error => {
        const why = ({ NOT_FOUND: "erased", FORBIDDEN: "forbidden" } as Json)[error.code];
        throw why ? new Unavailable(why) : error;
      });
    const bytes = exactBytes(answer, text, "content");
    try {
      return isExact ? bytes : JSON.parse(bytes.toString());
    } catch {
      throw new Unavailable("json");
    }
  }
}

/** The bytes of a field of recorded content. `text` is the JSON of `holder`. */
export function exactBytes(holder: Json, text: string, name: string): Buffer {
  const exact = memberText(text, name);
  return exact === undefined ? Buffer.from(holder[`${name}_base64`] ?? "", "base64") : Buffer.from(exact);
}

function reference(leaf: Json, role: string): Json | undefined {
  return leaf.payloads?.find((each: Json) => each.role === role);
}

function denial(leaf: Json): Json {
  const codes = leaf.body.codes.map((number: number) => ({ number, name: REASONS[number] ?? "" }));
  return { type: "denied", answer: { codes, seq: Number(leaf.seq) } };
}

export function labelsOf(labels: Json[] = []): string[] {
  return [...new Set(labels.map(({ source, origin }) => `${source}:${origin}`))].sort();
}
