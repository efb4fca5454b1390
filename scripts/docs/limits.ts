/** Generates docs/reference/limits.md from the constants that a user can run into. */
import { fileURLToPath } from "node:url";
import { MAX_CLIENTS_PER_CONNECTION } from "../../src/adapters/api/client-connections.ts";
import { MAX_KEEP_ALIVE_TIMEOUT_MS } from "../../src/adapters/api/idle-connections.ts";
import { MAX_WAIT_MS } from "../../src/adapters/api/request.ts";
import {
  MAX_HTTP_CONNECTIONS,
  MAX_LONG_IDLE_CONNECTIONS,
  MAX_PIPELINED_REQUESTS,
  MAX_WATCH_QUEUE_BYTES,
  WATCH_COMMENT_INTERVAL_MS,
} from "../../src/adapters/api/server.ts";
import { EVENT_INTERVAL_MS } from "../../src/adapters/kubernetes/create-event.ts";
import { CERTIFICATE_MIN_REMAINING_MS } from "../../src/adapters/kubernetes/peer-secret.ts";
import { CERTIFICATE_VALIDITY_MS, CLOCK_SKEW_MS } from "../../src/adapters/kubernetes/x509.ts";
import { HTTP_REQUEST_TIMEOUT_MS, MAX_HTTP_HEADER_BYTES } from "../../src/adapters/net/http-port.ts";
import { MAX_OPS_CONNECTIONS } from "../../src/adapters/ops/server.ts";
import { MAX_LOG_BUFFER_BYTES } from "../../src/adapters/ops/standard-output.ts";
import { MAX_CERTIFICATE_CHAIN_BYTES, TLS_RELOAD_INTERVAL_MS } from "../../src/adapters/transport/tls-files.ts";
import { MAX_LOCK_WAITERS } from "../../src/features/locks/routes.ts";
import * as limits from "../../src/base/limits.ts";

export const LIMITS_PAGE = fileURLToPath(new URL("../../docs/reference/limits.md", import.meta.url));

type Row = readonly [limit: string, value: string];

const count = (value: number): string => value.toLocaleString("en-US");
const inUnit = (size: number, unit: string) => (value: number) => `${count(value / size)} ${unit}`;
const bytes = inUnit(1, "bytes");
const kibibytes = inUnit(2 ** 10, "KiB");
const mebibytes = inUnit(2 ** 20, "MiB");
const seconds = inUnit(1_000, "s");
const minutes = inUnit(60_000, "min");
const days = inUnit(86_400_000, "days");

const SECTIONS: Readonly<Record<string, readonly Row[]>> = {
  Groups: [
    ["Members, including new pods in a rollout and lost pods until their removal", count(limits.MAX_MEMBERS)],
    ["Voters of a stable group", count(limits.MAX_VOTERS)],
    ["Length of a group or pod name", count(limits.MAX_NAME_LENGTH)],
    ["Size of the certificate chain in `tls.crt`", bytes(MAX_CERTIFICATE_CHAIN_BYTES)],
    ["Past leaders in `/history`", count(limits.MAX_HISTORY)],
    ["Revisions whose verdicts are remembered", count(limits.MAX_REVISIONS)],
    ["Unread log output, beyond which lines are dropped", mebibytes(MAX_LOG_BUFFER_BYTES)],
    ["Length of external text in a log line, beyond which it is truncated", count(limits.MAX_LOG_TEXT_LENGTH)],
  ],
  "HTTP requests to one sidecar": [
    ["Connections to the lock API", count(MAX_HTTP_CONNECTIONS)],
    ["Connections to the operations port", count(MAX_OPS_CONNECTIONS)],
    ["Long polls and event streams of the default lock", count(limits.MAX_WAITERS)],
    ["Pending requests for named locks and shares", count(MAX_LOCK_WAITERS)],
    ["Pipelined requests on one connection", count(MAX_PIPELINED_REQUESTS)],
    ["Client IDs that one connection keeps connected", count(MAX_CLIENTS_PER_CONNECTION)],
    ["Length of a client ID", count(limits.MAX_CLIENT_LENGTH)],
    ["Size of the headers", kibibytes(MAX_HTTP_HEADER_BYTES)],
    ["Size of the body", kibibytes(limits.MAX_BODY_BYTES)],
    ["Time to send a request", seconds(HTTP_REQUEST_TIMEOUT_MS)],
    [
      "Idle time of a keep-alive connection",
      "Longer than the application timeout: " +
        `${seconds(limits.HTTP_KEEP_ALIVE_TIMEOUT_MS)} to ${days(MAX_KEEP_ALIVE_TIMEOUT_MS)}`,
    ],
    [
      `Connections idle for over ${seconds(limits.HTTP_KEEP_ALIVE_TIMEOUT_MS)}; a holder's last one is never closed`,
      count(MAX_LONG_IDLE_CONNECTIONS),
    ],
    ["`wait` of a long poll", minutes(MAX_WAIT_MS)],
    ["Unread output, beyond which an event stream is closed", kibibytes(MAX_WATCH_QUEUE_BYTES)],
  ],
  "Named locks and jobs": [
    ["Locks that a group holds or waits for", `${count(limits.MAX_LOCKS)} by default`],
    ["Length of a name in UTF-8", bytes(limits.MAX_LOCK_NAME_BYTES)],
    ["Permits of a semaphore", count(limits.MAX_PERMITS)],
    ["Partitions of a share", count(limits.MAX_SHARED_LOCKS)],
    ["Keep time of a released lock", minutes(limits.MAX_LOCK_KEEP_MS)],
    ["Keep time of a job", days(limits.MAX_JOB_KEEP_MS)],
    ["Job records in a group", count(limits.MAX_JOB_RECORDS)],
    ["Occurrences in a job's record", count(limits.MAX_JOB_OCCURRENCES)],
    ["Attempts of an occurrence", count(limits.MAX_JOB_ATTEMPTS)],
  ],
  "Fixed times": [
    ["Lower rank of a pod whose application has failed as the leader", minutes(limits.FAILURE_MEMORY_MS)],
    ["Validity of the certificates that the chart issues", days(CERTIFICATE_VALIDITY_MS)],
    ["Remaining validity below which the certificate Job rotates at once", days(CERTIFICATE_MIN_REMAINING_MS)],
    ["Backdating of those certificates, to tolerate slow clocks", minutes(CLOCK_SKEW_MS)],
    ["Interval between checks of the certificate files", seconds(TLS_RELOAD_INTERVAL_MS)],
    ["Minimum interval between a group's Kubernetes Events", seconds(EVENT_INTERVAL_MS)],
    ["Interval between keep-alive comments in an event stream", seconds(WATCH_COMMENT_INTERVAL_MS)],
    ["Timeout of a command's request for information", seconds(limits.COMMAND_TIMEOUT_MS)],
  ],
};

export function renderLimits(): string {
  return `${[
    "# Limits",
    "",
    "<!-- Generated by `npm run docs` from scripts/docs/limits.ts; do not edit. -->",
    "",
    "[Configuration](configuration.md) has the ranges of the settings, and",
    "[sessions](../internals/session-protocol.md#limits) and the [relay](relay.md#limits)",
    "have their own limits. In the source, a comment on each constant explains its value.",
    ...Object.entries(SECTIONS).flatMap(([title, rows]) => [
      `\n## ${title}\n`,
      "| Limit | Value |",
      "| --- | --- |",
      ...rows.map(([limit, value]) => `| ${limit} | ${value} |`),
    ]),
  ].join("\n")}\n`;
}
