/** A holder's long poll of `/leader` with `after`, which runs through the shipped handler. */
import { EventEmitter } from "node:events";
import type { ServerResponse } from "node:http";
import { handleLeaderPoll } from "../../../src/adapters/api/long-poll.ts";
import { createWaiters } from "../../../src/adapters/api/waiters.ts";
import type { LeaderResponse, PollTerms } from "../../../src/ports/application.ts";
import { runAs } from "../engine/api-timers.ts";
import type { NodeProcess } from "../engine/node-process.ts";

export interface RenewalPoll {
  readonly sidecar: NodeProcess;
  /** Closes the connection. */
  readonly abort: () => void;
}

/** Waits for a later deadline than the one in `previous`. As in the libraries, the wait is a third of the lease. */
export function pollForRenewal(
  sidecar: NodeProcess,
  client: string,
  terms: PollTerms,
  previous: LeaderResponse,
  onResponse: (response: LeaderResponse) => void,
): RenewalPoll {
  const end = (body: string): void => onResponse(JSON.parse(body) as LeaderResponse);
  const res = Object.assign(new EventEmitter(), { writeHead: () => undefined, end });
  const query = { index: previous.index, waitMs: previous.leaseMs / 3 };
  const poll = { client, terms, afterNs: BigInt(previous.deadlineMonotonicNs ?? 0) };
  runAs(sidecar, () =>
    handleLeaderPoll(res as unknown as ServerResponse, query, poll, sidecar.application, createWaiters(1)),
  );
  return { sidecar, abort: () => void res.emit("close") };
}
