// Leases and delegation (docs/policy/principals.md).

import { jsonOf, type Operations } from "./operations.js";
import { checkOptions, whole } from "./options.js";
import { given, type Json } from "./outputs.js";
import { requestId } from "./request_id.js";

const TERMS = ["calls", "seconds", "constraints", "because"];

/** A granted lease. The ledger finds it for each call that it covers. */
export interface Lease {
  leaseId: string;
  calls: number;
  /** RFC 3339, in UTC. */
  expires: string;
}

export interface LeaseTerms {
  calls: number;
  seconds: number;
  /** In the format of the bundle's `constraints`. */
  constraints?: Record<string, unknown>;
  because?: string;
}

/** Requests, delegates and revokes leases. A request that is not granted throws `Denied`. */
export class Leases {
  readonly #operations: Operations;

  constructor(operations: Operations) {
    this.#operations = operations;
  }

  /** Activates a capability that requires a lease: for the current run or, outside a run, for all. */
  async request(toolClass: string, actions: readonly string[], terms: LeaseTerms): Promise<Lease> {
    checkOptions("request", terms, TERMS);
    return this.#grant(undefined, toolClass, actions, terms);
  }

  /** Passes a standing capability, or a `lease`, to another agent, which uses it inside `assent.onBehalfOf`. */
  async delegate(
    to: string,
    toolClass: string,
    actions: readonly string[],
    terms: LeaseTerms & { lease?: Lease | string },
  ): Promise<Lease> {
    checkOptions("delegate", terms, [...TERMS, "lease"]);
    return this.#grant({ to, ...given({ lease_id: idOf(terms.lease) }) }, toolClass, actions, terms);
  }

  /** Ends a lease that this agent holds or has delegated, and every lease that was delegated from it. */
  async revoke(lease: Lease | string, options: { because?: string } = {}): Promise<void> {
    checkOptions("revoke", options, ["because"]);
    const [operations, why] = [this.#operations, given({ justification: options.because })];
    await operations.noted(
      { name: "lease revoke", arguments: { lease_id: idOf(lease), ...why }, options: {} },
      async () => {
        const who = given({ tenant: (await operations.identity()).tenant, subject: operations.subject });
        await operations.ledger.post(`/v1/leases/${encodeURIComponent(idOf(lease))}/revoke`, {
          ...who,
          ...why,
          request_id: requestId(),
        });
      },
    );
  }

  async #grant(
    target: Json | undefined,
    toolClass: string,
    actions: readonly string[],
    asked: LeaseTerms,
  ): Promise<Lease> {
    const limits = { calls: whole("calls", asked.calls), seconds: whole("seconds", asked.seconds) };
    const terms = {
      class: toolClass,
      actions,
      ...limits,
      ...given({ justification: asked.because, constraints: jsonOf(asked.constraints) }),
    };
    const call = { name: target ? "lease delegate" : "lease request", arguments: { ...target, ...terms }, options: {} };
    const [path, type] = target ? ["/v1/leases/delegate", "delegated"] : ["/v1/leases", "granted"];
    const { environment, subject } = this.#operations;
    const { lease_id, calls, expires } = await this.#operations.noted(call, async runId => {
      const request = {
        ...target,
        ...given({ subject }),
        terms: { ...terms, ...given({ environment, run_id: runId }) },
      };
      const { details } = await this.#operations.rule(call, runId, path, request, `assent.capability.${type}`);
      return { lease_id: details.lease, calls: Number(details.calls), expires: timeOf(details.expires) };
    });
    return { leaseId: lease_id, calls, expires };
  }
}

function timeOf(micros: string): string {
  return new Date(Number(micros.slice(0, -3))).toISOString().replace("Z", `${micros.slice(-3)}Z`);
}

function idOf(lease: Lease | string = ""): string {
  return typeof lease === "string" ? lease : lease.leaseId;
}
