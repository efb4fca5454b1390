/**
 * Raw bytes sent to the real lock API (src/adapters/api), which runs over a fake application.
 *
 * Invariants: every response is HTTP with a known status other than 500 and without a CORS header, and a request that
 * does not name a loopback host has no effect.
 */
import { createConnection } from "node:net";
import { type LockApi, startLockApi } from "../../../src/adapters/api/server.ts";
import { createFakeApplication } from "../../support/fake-application.ts";
import { createFakeLocks } from "../../support/fake-locks.ts";
import { bytesMutator, either } from "../engine/bytes.ts";
import { mutateBody, END } from "../engine/http.ts";
import { require, type Target } from "../engine/target.ts";
import { fakeRoutes } from "../../support/fake-routes.ts";

const PARALLEL = 16;
/** A slower exchange, such as a long poll, is aborted, as a real client may also do. */
const EXCHANGE_TIMEOUT_MS = 250;
const HELD_MS = 1e9;
const STATUSES = new Set(["200", "400", "403", "404", "405", "408", "409", "413", "417", "431", "503"]);
// oxfmt-ignore
const TOKENS = [
  "GET ", "HEAD ", "POST ", "PUT ", "OPTIONS ", "/leader", "/watch", "/cluster", "/history", "/resign", "/transfer",
  "/transfer", "/eligibility", "/", "?index=0&wait=1ms", " HTTP/1.1\r\n", " HTTP/1.0\r\n", "Host: localhost",
  "Host: evil.test", "http://evil.test/", "http://localhost/", "Origin: http://evil.test", "Content-Length: ",
  "Transfer-Encoding: chunked", "Content-Type: application/json", "Connection: keep-alive", "Connection: close",
  "Expect: 100-continue", "Upgrade: h2c", "\r\n", END, "0\r\n\r\n", '{"eligible":false}', '{"to":"app-2"}', "\0",
  "\n",
];

interface Slot {
  readonly api: LockApi;
  readonly faults: string[];
  /** Whether the application has received a command since the last call. */
  takeCommand(): Promise<boolean>;
  /** Whether the previous input was aborted, so that its command may still arrive. */
  isLate: boolean;
}

/** Each concurrent input has its own server, so that a command can be attributed to its input. */
async function openSlot(): Promise<Slot> {
  const application = createFakeApplication();
  application.hold(251_301_442_093_057, HELD_MS);
  const faults: string[] = [];
  let commands = 0;
  let seen = 0;
  const count = async (): Promise<void> => void (commands += 1);
  application.onResign(count);
  application.onTransfer(count);
  const locks = createFakeLocks();
  const api = await startLockApi({
    application,
    overview: application,
    features: fakeRoutes(application, locks),
    host: "127.0.0.1",
    port: 0,
    socketPath: null,
    onFault: (code, where, message) => faults.push(`${code} ${where} ${message}`),
  });
  return {
    api,
    faults,
    isLate: false,
    async takeCommand() {
      const all = commands;
      const gotCommand = all > seen || !application.eligible();
      seen = all;
      await application.setEligible(true);
      return gotCommand;
    },
  };
}

interface Exchange {
  readonly text: string;
  readonly timedOut: boolean;
}

/** Collects the response bytes until the server closes the connection or the timeout expires. */
function exchange(port: number, input: Buffer): Promise<Exchange> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let timedOut = false;
    const socket = createConnection({ host: "127.0.0.1", port });
    const timer = setTimeout(() => {
      timedOut = true;
      socket.destroy();
    }, EXCHANGE_TIMEOUT_MS);
    socket.on("data", (chunk: Buffer) => chunks.push(chunk));
    socket.on("error", () => undefined);
    socket.once("close", () => {
      clearTimeout(timer);
      resolve({ text: Buffer.concat(chunks).toString("latin1"), timedOut });
    });
    socket.end(input);
  });
}

/** The header block of each response. */
function headsOf(text: string): readonly string[] {
  const heads: string[] = [];
  let rest = text;
  while (rest.startsWith("HTTP/1.1 ")) {
    const end = rest.indexOf(END);
    if (end < 0) return heads;
    const head = rest.slice(0, end);
    heads.push(head);
    rest = rest.slice(end + END.length);
    // A response to HEAD has a Content-Length but no body.
    if (!rest.startsWith("HTTP/1.1 ")) rest = rest.slice(Number(/^content-length: (\d+)/imu.exec(head)?.[1] ?? 0));
  }
  return heads;
}

function checkResponses(text: string): string {
  const heads = headsOf(text);
  require(text === "" || heads.length > 0, "the response must be HTTP");
  for (const head of heads) {
    const status = head.slice(9, 12);
    require(STATUSES.has(status), `the status must be a documented one, not ${status}`);
    require(!/^access-control/imu.test(head), "a response must not have a CORS header");
    require(status !== "200" || /^cache-control: no-store\r?$/imu.test(head), "a response must not be cacheable");
  }
  return heads.map((head) => head.slice(9, 12)).join(" ");
}

export async function open(): Promise<Target> {
  const slots = await Promise.all(Array.from({ length: PARALLEL }, openSlot));
  const free = [...slots];
  const seed = (line: string, headers: readonly string[], body = ""): Buffer =>
    Buffer.from(`${[`${line} HTTP/1.1`, ...headers].join("\r\n")}${END}${body}`);
  const host = "Host: localhost:4040";
  const json = "Content-Type: application/json";
  return {
    covers: ["src/adapters/api/"],
    seeds: [
      seed("GET /leader", [host]),
      seed("HEAD /leader?index=0&wait=1ms", [host]),
      seed("POST /resign", [host, json, "Content-Length: 14"], '{"to":"app-2"}'),
      seed("PUT /eligibility", [host, json, "Content-Length: 18"], '{"eligible":false}'),
      seed("POST /transfer", [host, json, "Content-Length: 29"], '{"to":"app-2","confirm":"a"}  '),
      seed("POST /transfer", [host, json, "Transfer-Encoding: chunked"], "2\r\n{}\r\n0\r\n\r\n"),
      seed("GET http://127.0.0.1/cluster", ["Host: evil.test", "Origin: http://localhost"]),
      Buffer.concat([seed("GET /history", [host]), seed("GET /", [host]), seed("GET /watch", [host])]),
      seed("POST /transfer", ["Host: evil.test", json, "Content-Length: 2"], "{}"),
    ],
    mutate: either([2, mutateBody], [5, bytesMutator(TOKENS)]),
    parallel: PARALLEL,
    sample: 60,
    async run(input) {
      const slot = free.pop();
      require(slot !== undefined, "each concurrent input must have a server");
      try {
        const { text, timedOut } = await exchange(slot.api.port, input);
        const outcome = checkResponses(text);
        require(slot.faults.length ===
          0, `the server must not report an internal error: ${slot.faults.splice(0).join()}`);
        const gotCommand = await slot.takeCommand();
        const namesLoopback = /localhost|127\.|\[::1\]/iu.test(input.toString("latin1"));
        require(!gotCommand || namesLoopback || slot.isLate, "a command requires a loopback host name");
        slot.isLate = timedOut;
        return `${outcome}${gotCommand ? " ordered" : ""}`;
      } finally {
        free.push(slot);
      }
    },
    close: async () => void (await Promise.all(slots.map(({ api }) => api.close()))),
  };
}
