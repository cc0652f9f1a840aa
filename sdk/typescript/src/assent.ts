// The entry: where calls are decided, what belongs to a run, and functions that run only when they may.

import { AsyncLocalStorage } from "node:async_hooks";
import { answerApprover, type ApprovalStatus, waitForApproval, type WaitOptions } from "./approvals.js";
import { noticeOf, withNotice } from "./changes.js";
import { configured, type PlaceOptions, unconfigured } from "./config.js";
import { base64, type Call, Decision } from "./decision.js";
import { NotDecided, WaitsForApproval } from "./errors.js";
import { type ApplicationEvent, type CloudEvent, record, type RecordedEvent } from "./events.js";
import { attributed, Executor, noteInnerCall } from "./executor.js";
import { isBuilding } from "./frameworks.js";
import type { DecisionEvent, OutcomeEvent } from "./hooks.js";
import { Leases } from "./leases.js";
import { Ledger, type Place, type Precondition } from "./ledger.js";
import { DEFAULT_ENVIRONMENT, environmentCheck, hasLocalNode, localPlace } from "./local.js";
import { Memory } from "./memory.js";
import { Messages, type SigningKey } from "./messages.js";
import { guardClient } from "./model_clients.js";
import { checkModelOptions, type ModelOptions } from "./model_usage.js";
import { checkIdentity, type Id, ownRunName, runName, userName } from "./names.js";
import { Operations } from "./operations.js";
import { checkOptions, whole } from "./options.js";
import { given as onlySet, type Json } from "./outputs.js";
import { observe, permit } from "./permit.js";
import { fetchRecording, Recording } from "./recording.js";
import { type GovernedCall, refuseInReplay, Replay, replayOf, type ReplayOptions } from "./replay.js";
import { played } from "./replayed.js";
import { requestId } from "./request_id.js";
import { Run, Runs, Scope } from "./runs.js";
import { type Label, taintLabel } from "./taint.js";
import {
  type AnyGenerator,
  type CallOptions,
  type GeneratorTool,
  guarded,
  type Tool,
  type ToolOptions,
  type Yielding,
} from "./tool.js";
import { wireUsage } from "./usage.js";
import { UserInput } from "./user_input.js";
import { snapshot, type Snapshot } from "./values.js";
import type {
  ApprovalInfo,
  CheckResponse,
  EvaluateRequest,
  EvaluateResponse,
  ResolveApprovalRequest,
  RulingResponse,
} from "./wire.js";

const QUESTIONS_MAX = 1000;

const CALL_OPTIONS = [
  "taint",
  "idempotencyKey",
  "onlyReads",
  "signal",
  "revive",
  "user",
  "hiddenParameters",
  "tellModel",
  "estimate",
  "usage",
];
const CLIENT_OPTIONS = [
  "environment",
  "subject",
  "deadlineMs",
  "program",
  "strict",
  "config",
  "httpApi",
  "tokenFile",
  "instanceId",
  "promptHash",
];

/** For every call. */
export interface AssentOptions {
  /** Whose policy decides. */
  environment: string;
  /** Who acts; only with a credential for a whole tenant. */
  subject?: string;
  /** After how long without an answer a call counts as not decided. By default 15,000. */
  deadlineMs?: number;
  /** The program `assent`, for the user's own node. By default the one on the PATH. */
  program?: string;
  /** A call that may have lost its run is refused, and not only warned about. */
  strict?: boolean;
  /** The running instance of the agent, recorded with each call. */
  instanceId?: string;
  /** The SHA-256 of the agent's prompts in hexadecimal, recorded with each call. */
  promptHash?: string;
}

export interface RunOptions {
  /** The person whom the run's calls serve. Never take it from the model's output. */
  user?: Id | undefined;
}

export class Assent {
  readonly #ledger: Ledger;
  readonly #options: AssentOptions;
  readonly #runs: Runs;
  readonly #executor: Executor;
  readonly #operations: Operations;
  readonly #userInput: UserInput;
  /** The questions that the model may answer, each with its conversation. */
  readonly #questions: string[] = [];
  readonly #delegators = new AsyncLocalStorage<string[]>();
  /** Requests, delegates and revokes leases. */
  readonly leases: Leases;

  private constructor(options: AssentOptions, locate: () => Promise<Place>, precondition?: Precondition) {
    checkOptions("Assent", options, CLIENT_OPTIONS, true);
    checkIdentity(options);
    this.#ledger = new Ledger(locate, options.deadlineMs ?? 15_000, precondition);
    this.#options = options;
    this.#runs = new Runs(options.strict ?? false);
    this.#executor = new Executor(this.#ledger);
    this.#operations = new Operations(this.#ledger, this.#runs, options.environment, options.subject ?? "");
    this.#userInput = new UserInput(this.#operations);
    this.leases = new Leases(this.#operations);
  }

  /** Asks the ledger that the environment names. Throws when nothing is configured, or not rightly; during `next build`, only its calls do. */
  static fromEnv(options: AssentOptions & PlaceOptions): Assent {
    const read = configured(options) ?? (hasLocalNode() ? undefined : unconfigured);
    if (!read) return Assent.#ofUser(options);
    if (!isBuilding()) read(); // For its errors.
    return new Assent(options, async () => read());
  }

  /** Asks the user's own node, which `assent mcp` shares, and starts it if need be. By default the environment is `local`. */
  static async local(options: Partial<AssentOptions> = {}): Promise<Assent> {
    const own = { environment: DEFAULT_ENVIRONMENT, ...options };
    if (!isBuilding()) await localPlace(own.program ?? "assent", own.environment);
    return Assent.#ofUser(own);
  }

  /** A client without a ledger, for replaying saved recordings. Outside a replay, every call throws `NotDecided`. */
  static offline(): Assent {
    return new Assent({ environment: "offline" }, async () => {
      throw new Error("Assent.offline() has no ledger, and can only replay a saved recording");
    });
  }

  static #ofUser(options: AssentOptions): Assent {
    const { program = "assent", environment } = options;
    return new Assent(options, () => localPlace(program, environment), environmentCheck(environment));
  }

  /** Guards a generator function: it is decided when its first item is requested, and its outcome is recorded when it ends. */
  tool<A extends unknown[], G extends AnyGenerator>(
    name: string,
    body: ((...args: A) => G) & Yielding<G>,
    options?: ToolOptions<A, unknown>,
  ): GeneratorTool<A, G extends AnyGenerator<infer Y> ? Y : never>;
  /**
   * Guards a function: it runs only when the call is allowed, and its result is given out only when it is recorded.
   *
   * The first argument is what is decided and recorded, an object. What a framework passes besides goes to the function as it is.
   */
  tool<A extends unknown[], R>(
    name: string,
    body: (...args: A) => R | Promise<R>,
    options?: ToolOptions<A, R>,
  ): Tool<A, R>;
  tool(name: string, body: (...args: unknown[]) => unknown, options: ToolOptions<unknown[], unknown> = {}): unknown {
    return guarded(
      name,
      body,
      options,
      (...call) => this.call(name, ...call),
      () => this.#runs.keep(),
    );
  }

  /**
   * Makes a call of a tool that is no function of your own: `run` makes it, only when it is allowed, and with the arguments that it is given. Its
   * result is given out only when it is recorded.
   *
   * `instead` names other tools that policy may have run in this one's place; `run` is told which.
   */
  async call<I, R>(
    tool: string,
    inputs: I,
    run: (inputs: I, tool: string) => R | Promise<R>,
    options: CallOptions & { instead?: readonly string[] } = {},
  ): Promise<R> {
    const { instead = [], onlyReads = false, tellModel = false, signal } = options;
    checkOptions(tool, options, [...CALL_OPTIONS, "instead"], true);
    let user = this.#runs.user;
    try {
      const replay = replayOf(tool, this.#runs.current?.id);
      if (replay) {
        const slot = await replay.answer(this.#compared(tool, inputs));
        if (slot.outcome.why === "missing") await replay.linger(signal);
        const notice = tellModel ? noticeOf(tool, slot.arguments, slot.decision) : "";
        const result = played(replay, slot, options.revive);
        return withNotice(notice && options.revive ? await result : result, notice) as R;
      }
      const asked = this.#request(tool, inputs, options);
      const confirmation = this.#runs.confirm(tool);
      if (confirmation) await confirmation;
      user = asked.request.context?.end_user ?? "";
      const job = {
        ...asked,
        run: (given: unknown, name: string) => run(given as I, name),
        instead,
        onlyReads,
        tellModel,
        signal,
        meter: options.usage,
      };
      // Around the executor, because the steps of a generator run in the context that it keeps.
      return (await this.#runs.forUser(user, () => this.#executor.run(job))) as R;
    } catch (error) {
      if (error instanceof WaitsForApproval && error.question) {
        this.#questions.push(this.#inConversation(error.approvalId, user));
        this.#questions.splice(0, this.#questions.length - QUESTIONS_MAX);
      }
      throw attributed(error, tool);
    }
  }

  /** Makes each request of an OpenAI or Anthropic client a call of a tool, which reserves and settles its usage. Returns the client. */
  guardModel<C extends object>(client: C, options: ModelOptions = {}): C {
    checkModelOptions(options);
    const { tool = "call_model" } = options;
    guardClient(client, options, async (inputs, estimate, signal) => {
      try {
        refuseInReplay(tool, "the request would be sent to the model; make it inside a guarded tool");
        const { call, request } = this.#request(tool, inputs, { estimate });
        await this.#runs.confirm(tool);
        noteInnerCall();
        return await permit(this.#ledger, call, request, name => name === tool, signal);
      } catch (error) {
        throw attributed(error, tool);
      }
    });
    return client;
  }

  /** Records what the user wrote in the current run, for `said` in conditions. Never pass text from a model or a tool. */
  userInput(text: string): Promise<void> {
    return this.#userInput.text(text);
  }

  /** `userInput` for a framework's hook: records the last message if it is the user's, except inside a guarded tool. */
  userInputFrom(messages: readonly unknown[]): Promise<void> {
    return this.#userInput.lastOf(messages);
  }

  /** The run `id`, to bind functions to it. */
  run(id: string | number | bigint): Run;
  /** Runs `body` with its calls, however deep, in the run `id`: one task of the agent. A generator or stream that it returns stays in the run. */
  run<R>(id: string | number | bigint, body: () => R): R;
  /** The same for an end user. */
  run<R>(id: Id, options: RunOptions, body: () => R): R;
  /** The run `id` for an end user, to bind functions to it. */
  run(id: Id, options: RunOptions): Run;
  run<R>(id: Id, second?: RunOptions | (() => R), third?: () => R): R | Run {
    if (typeof second === "function" && third !== undefined)
      throw new TypeError("write assent.run(id, { user }, body)");
    const [options = {}, body] = typeof second === "function" ? [{}, second] : [second, third];
    checkOptions("run", options, ["user"]);
    const [name, user] = [ownRunName(id), userName(options.user)];
    if (!body) return new Run(name, this.#operations, user);
    return this.#runs.enter(new Scope(name, user || this.#runs.liveUser), body);
  }

  /** Says where data came from that has entered the present run: its calls carry the label from now on. */
  taint(...labels: Label[]): void {
    labels.forEach(taintLabel);
    const { taint } = this.#runs.scopeOf("assent.taint");
    labels.forEach(label => taint.add(label));
  }

  /** Has a call decided and recorded. To act on the decision, redeem it. */
  async evaluate(tool: string, inputs: unknown, options: CallOptions = {}): Promise<Decision> {
    checkOptions("evaluate", options, CALL_OPTIONS, true);
    const replay = replayOf(tool, this.#runs.current?.id);
    const { call, request } = this.#request(tool, inputs, options);
    if (replay) {
      const answer = (await replay.answer(this.#compared(tool, inputs))).decision as EvaluateResponse;
      return new Decision(this.#ledger, call, { answer, text: JSON.stringify(answer) });
    }
    await this.#runs.confirm(tool);
    const answer = await this.#ledger.judge("/v1/evaluate", request);
    observe(this.#ledger, call, answer.answer);
    return new Decision(this.#ledger, call, answer);
  }

  /** What a call would come to now. Nothing is recorded, and nothing may run for it. */
  async check(tool: string, inputs: unknown, options: CallOptions = {}): Promise<CheckResponse> {
    checkOptions("check", options, CALL_OPTIONS, true);
    const { request } = this.#request(tool, inputs, options);
    await this.#runs.confirm(tool);
    return (await this.#ledger.judge("/v1/check", request)).answer;
  }

  /** `pending`, `approved`, `denied`, `expired` or `void`. Asking is not recorded. */
  approvalStatus(approvalId: string): Promise<ApprovalStatus> {
    return this.waitForApproval(approvalId, { timeoutMs: 0 });
  }

  /** `WaitsForApproval.wait` for a program that has only the approval's id. */
  waitForApproval(approvalId: string, options?: WaitOptions): Promise<ApprovalStatus> {
    return waitForApproval(this.#ledger, approvalId, options);
  }

  /** `WaitsForApproval.answer` for a program that has only the approval's id. */
  answer(approvalId: string, text: string): Promise<void> {
    return answerApprover(this.#ledger, this.#options.subject ?? "", approvalId, text);
  }

  /** The function of a tool `answer_approver`, with which the model answers an approver's question. */
  readonly answerApprover = async (input: { approvalId: string; answer: string }): Promise<string> => {
    // The model writes the id itself, and could name another customer's.
    if (!this.#questions.includes(this.#inConversation(input.approvalId))) {
      return "The answer was not recorded. Repeat the waiting call to receive the question, then answer it.";
    }
    try {
      await this.answer(input.approvalId, input.answer);
    } catch (error) {
      if (error instanceof NotDecided) return `The answer was not recorded (${error.code}): ${error.why}.`;
      throw error;
    }
    return "The approvers can read your answer. The call still waits for their approval.";
  };

  /** An approval with its end user, or else the current run. */
  #inConversation(approvalId: string, user = this.#runs.user): string {
    return JSON.stringify([approvalId, user, user ? "" : this.#runs.current?.id]);
  }

  /** The calls that wait for people, for a credential of one who may answer. */
  approvals(): Promise<ApprovalInfo[]> {
    return this.#ledger.approvals();
  }

  /**
   * Answers for a call that waits, in the name of the person whose credential this is. With `modify` it runs with `inputs`, which are all of its
   * arguments. With `deny` the agent reads `tellAgent`. It reads `because` only with `request-more-info`, where that is the question.
   */
  async resolve(
    approvalId: string,
    action: NonNullable<ResolveApprovalRequest["action"]>,
    options: { inputs?: unknown; because?: string; tellAgent?: string } = {},
  ): Promise<RulingResponse> {
    checkOptions("resolve", options, ["inputs", "because", "tellAgent"], true);
    const { inputs, because = "", tellAgent } = options;
    refuseInReplay("resolve", "a replay records nothing, and already has the recorded votes");
    const given = inputs === undefined ? {} : { inputs_base64: base64(JSON.stringify(snapshot(inputs).json)) };
    const request = {
      request_id: requestId(),
      action,
      justification: because,
      tell_agent: tellAgent || undefined,
      ...given,
    };
    const path = `/v1/approvals/${encodeURIComponent(approvalId)}/resolve`;
    return (await this.#ledger.ask("/v1/approvals/{approval_id}/resolve", request, 1, path)).answer;
  }

  /** Calls in `body` use a delegated capability. The delegators are listed from the nearest to the original one. */
  onBehalfOf<R>(delegators: string | readonly string[], body: () => R): R {
    return this.#delegators.run([delegators].flat(), body);
  }

  /** A namespace of the memory firewall. */
  memory(namespace: string): Memory {
    return new Memory(namespace, this.#operations);
  }

  /** Signed messages between agents. Only sending needs the agent's `key`. */
  messages(key?: SigningKey): Messages {
    return new Messages(this.#operations, key);
  }

  /** Reports the condition of a run, a subject or else the tenant. It needs a reporter's credential. `risk` is from 0 to 1. */
  async signal(signals: {
    run?: string;
    subject?: string;
    risk?: number;
    queueDepth?: number;
    budgetUse?: number;
    validSeconds?: number;
  }): Promise<void> {
    checkOptions("signal", signals, ["run", "subject", "risk", "queueDepth", "budgetUse", "validSeconds"]);
    const { run, subject, risk, queueDepth, budgetUse, validSeconds = 300 } = signals;
    if (run && subject) throw new TypeError("a signal is about a run or a subject, not both");
    const milli = (name: string, value?: number) =>
      value !== undefined && whole(`${name} in thousandths`, Math.round(value * 1000), 0);
    const values = {
      risk_milli: milli("risk", risk),
      budget_use_milli: milli("budgetUse", budgetUse),
      queue_depth: queueDepth,
    };
    const about = { scope: run ? "run" : subject ? "subject" : "tenant", name: run ? runName(run) : subject };
    const request = onlySet({ ...about, ...values, valid_seconds: validSeconds, request_id: requestId() });
    if (!replayOf("a signal", this.#runs.current?.id)) await this.#ledger.post("/v1/signals", request);
  }

  /** Records an application event or a CloudEvent. It needs a recorder's credential. */
  async record(event: ApplicationEvent | CloudEvent): Promise<RecordedEvent> {
    return (await record(this.#operations, [event]))[0]!;
  }

  /** Records up to 1,000 events in order. */
  recordAll(events: readonly (ApplicationEvent | CloudEvent)[]): Promise<RecordedEvent[]> {
    return record(this.#operations, events);
  }

  /** Calls back after each recorded decision, before the tool runs. Returns a function that removes the hook. */
  onDecision(callback: (event: DecisionEvent) => unknown): () => void {
    return this.#ledger.decisions.add(callback);
  }

  /** Calls back after each recorded outcome of a tool. Returns a function that removes the hook. */
  onOutcome(callback: (event: OutcomeEvent) => unknown): () => void {
    return this.#ledger.outcomes.add(callback);
  }

  /** Reads a run from the ledger, to `replay` or `save` it. */
  async recording(runId: string | number | bigint): Promise<Recording> {
    return fetchRecording(this.#ledger, this.#options.subject ?? "", runName(runId));
  }

  /** Runs `body` with the recorded outcomes of its governed calls. No tool runs, and nothing is recorded. Throws the first difference. */
  async replay<R>(
    run: string | number | bigint | Recording,
    body: (recording: Recording) => R,
    options: ReplayOptions = {},
  ): Promise<Awaited<R>> {
    checkOptions("replay", options, ["ordered", "waitMs", "realTime", "errors"]);
    if (typeof body !== "function") throw new TypeError("replay takes a run and a function that runs the agent");
    const { ordered = true, waitMs = 5_000, realTime = false, errors = [] } = options;
    const recording = run instanceof Recording ? run : await this.recording(run);
    const replay = new Replay(recording, { ordered, waitMs: whole("waitMs", waitMs), realTime, errors });
    return replay.run(() => this.#runs.enter(new Scope(recording.runId), () => body(recording)));
  }

  #compared(tool: string, inputs: unknown): GovernedCall {
    return {
      name: tool,
      arguments: snapshot(inputs).json as Json,
      options: onlySet({ on_behalf_of: this.#delegators.getStore() }),
    };
  }

  #request(
    tool: string,
    given: unknown,
    options: CallOptions,
  ): { call: Call; request: EvaluateRequest; inputs: Snapshot } {
    const { environment, subject = "", instanceId, promptHash } = this.#options;
    const [scope, inputs] = [this.#runs.scopeOf(tool), snapshot(given)];
    const chain = onlySet({ on_behalf_of: this.#delegators.getStore() });
    const call = {
      environment,
      subject,
      tool,
      inputs_base64: base64(JSON.stringify(inputs.json)),
      ...(chain.on_behalf_of && { context: chain }),
      ...(instanceId && { agent: { instance_id: instanceId } }),
    };
    const context = {
      ...chain,
      cooperative: true,
      // None: a call that must not run without one is denied.
      fulfils: { types: [] },
      taint: [...new Set([...this.#runs.labels(scope), ...(options.taint ?? [])])].map(taintLabel),
      ...(options.idempotencyKey ? { tool_idempotency_key: options.idempotencyKey } : {}),
      ...onlySet({
        end_user: userName(options.user) || this.#runs.user,
        hidden_parameters: Boolean(options.hiddenParameters),
        claimed: promptHash && { prompt_bundle_hash: promptHash },
      }),
      ...(options.estimate && { usage: wireUsage(options.estimate) }),
      // For `assent init`.
      ...(options.onlyReads ? { source_labels: ["only_reads"] } : {}),
    };
    return { call, inputs, request: { ...call, request_id: requestId(), run_id: scope.id, context } };
  }
}
