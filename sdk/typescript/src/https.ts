// One HTTPS request. It uses only Node's own modules: a CommonJS client that requires them fails to load in an ESM bundle.

import { Agent, request } from "node:https";
import { createSecureContext } from "node:tls";
import type { Reply } from "./batching.js";
import type { Place } from "./ledger.js";

const CONNECT_MAX_MS = 2_000;
/** How long a node may be silent during the first attempt; the next attempt carries the same request id. */
const ANSWER_MAX_MS = 5_000;
/** After this time an unused connection is closed. It does not keep the process alive. */
const IDLE_MAX_MS = 4_000;
/** Connections to a node; more requests at once wait for one of them. */
export const CONNECTIONS_MAX = 32;

export interface HttpRequest {
  method: string;
  headers: Record<string, string>;
  body?: string;
  signal: AbortSignal;
  /** Multiplies the time that the node may be silent. */
  timeoutFactor: number;
}

/** A request that got no response. */
export class NoResponse extends Error {
  constructor(
    override readonly cause: Error & { code?: unknown },
    /** Whether there was a connection, so that the node may have received the request. */
    readonly wasSent: boolean,
  ) {
    super(cause.message || cause.name);
  }
}

/** A pool of connections that trust only the ledger's certificate authority. */
export function agentFor({ ca, cert, key, domain }: Place): Agent {
  return new Agent({
    secureContext: createSecureContext({ ca, ...(cert && key && { cert, key }) }),
    ...(domain && { servername: domain }),
    keepAlive: true,
    maxSockets: CONNECTIONS_MAX,
    timeout: IDLE_MAX_MS,
  });
}

/** Redirects are not followed. */
export function send(agent: Agent, url: string, { body, timeoutFactor, ...options }: HttpRequest): Promise<Reply> {
  return new Promise((resolve, reject) => {
    let wasSent = false;
    const fail = (error: Error) => reject(new NoResponse(options.signal.reason ?? error, wasSent));
    const sent = request(url, { ...options, agent }, response => {
      const parts: Buffer[] = [];
      response.on("data", (part: Buffer) => parts.push(part));
      response.on("end", () => resolve({ status: response.statusCode ?? 0, text: Buffer.concat(parts).toString() }));
      response.on("error", fail);
    });
    sent.on("socket", socket => {
      const connected = () => {
        wasSent = true;
        socket.setTimeout(ANSWER_MAX_MS * timeoutFactor);
      };
      // In doubt the request counts as sent.
      if (socket.connecting) socket.setTimeout(CONNECT_MAX_MS).once("secureConnect", connected);
      else connected();
    });
    sent.on("timeout", () => sent.destroy(Object.assign(new Error("the node is silent"), { code: "ETIMEDOUT" })));
    sent.on("error", fail);
    sent.end(body);
  });
}
