/** A session with a real sidecar, whose jobs finish as soon as they have started. It does not import Vitest. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import type { JobRun } from "../../src/features/jobs/api.ts";
import type { ReleaseMessage, SessionEvent } from "../../src/features/locks/session/api.ts";
import type { Sidecar } from "./sidecar.ts";

export const HOUR_MS = 3_600_000;
let lastId = 0;

/** Resolves to "started", the reason of the denial, or the code of the error. */
export type RunJob = (name: string, job?: Partial<JobRun>, outcome?: Outcome) => Promise<string>;
/** A job with the outcome "running" lasts as long as the session. */
type Outcome = ReleaseMessage["outcome"] | "running";

/** The session ends with the sidecar. */
export async function openJobSession({ ports }: Sidecar): Promise<RunJob> {
  const headers = { Connection: "Upgrade", Upgrade: "tenure-session" };
  const upgrade = request({ host: "127.0.0.1", port: ports.api, path: `/session?client=c${(lastId += 1)}`, headers });
  const [, socket, head] = (await once(upgrade.end(), "upgrade")) as [unknown, Socket, Buffer];
  socket.unshift(head);
  const send = (message: object): boolean => socket.write(`${JSON.stringify(message)}\n`);
  const renewals = setInterval(() => send({ op: "renew", at: performance.now() }), 250);
  socket.setNoDelay().once("close", () => clearInterval(renewals));

  const waiting = new Map<number | undefined, (result: string) => void>();
  const outcomes = new Map<number, string | undefined>();
  const lines = createInterface(socket).on("error", () => socket.destroy());
  lines.on("close", () => socket.destroy());
  lines.on("line", (line) => {
    const event = JSON.parse(line) as SessionEvent;
    if (event.event === "granted" && outcomes.get(event.id) !== "running")
      send({ op: "release", id: event.id, outcome: outcomes.get(event.id) });
    if (event.event === "granted") waiting.get(event.id)?.("started");
    else if (event.event === "denied") waiting.get(event.id)?.(event.reason);
    else if (event.event === "error") waiting.get(event.id)?.(event.code);
  });

  return (name, fields, outcome) =>
    new Promise((resolve) => {
      const id = (lastId += 1);
      waiting.set(id, resolve);
      outcomes.set(id, outcome);
      const job = { run: randomBytes(8).toString("hex"), calledAt: Date.now(), keepMs: HOUR_MS, ...fields };
      send({ op: "acquire", id, name, at: performance.now(), job });
    });
}
