/**
 * The query of a long poll, and the Host and Origin headers (src/adapters/api/request.ts, host.ts).
 *
 * An input is three lines: query, Host and Origin. Invariants: an accepted number equals the one written, a wait is
 * within its bounds, and a browser would resolve every accepted Host and Origin to this machine.
 */
import { isLoopbackAuthority, isSameOrigin } from "../../../src/adapters/api/host.ts";
import { parseLongPoll, MAX_WAIT_MS } from "../../../src/adapters/api/request.ts";
import { bytesMutator } from "../engine/bytes.ts";
import { expectedError, require, type Target } from "../engine/target.ts";

// oxfmt-ignore
const TOKENS = [
  "index=", "wait=", "&", "%31", "+", "0", "9007199254740991", "9007199254740992", "ms", "s", "m", "30s",
  "300001ms", "localhost", "127.0.0.1", "[::1]", "127.1", "0x7f.1", "@", ":", ":80", ".", "http://", "https://",
  "/", "\\", "#", "?", "127.0.0.256", "017700000001", "[::ffff:127.0.0.1]", "evil.test", "\t", "%2e",
  "\u00e3\u0080\u0082", "null",
];

function queried(query: string): string {
  try {
    const poll = parseLongPoll(new URLSearchParams(query));
    if (poll === null) return "no poll";
    const parameters = new URLSearchParams(query);
    require(BigInt(poll.index) === BigInt(parameters.get("index") ?? "-1"), "the parsed index must match the query");
    require(poll.waitMs >= 0 && poll.waitMs <= MAX_WAIT_MS, "the wait must be within its bounds");
    const [, digits = "", unit = ""] = /^(\d+)(ms|s|m)$/u.exec(parameters.get("wait") ?? "") ?? [];
    const factor = { ms: 1, s: 1_000, m: 60_000 }[unit];
    require(factor === undefined || Number(digits) * factor === poll.waitMs, "the parsed wait must match the query");
    return `poll ${poll.waitMs === 0 ? "immediate" : unit}`;
  } catch (error) {
    return expectedError(error, ["query_invalid"]);
  }
}

/** The host that a browser would connect to; null if the URL is invalid. */
function hostOf(url: string): string | null {
  return URL.canParse(url) ? new URL(url).hostname : null;
}

function isThisMachine(host: string | null): boolean {
  return host === null || ["localhost", "localhost.", "[::1]"].includes(host) || /^127\.\d+\.\d+\.\d+$/u.test(host);
}

export function open(): Target {
  return {
    covers: ["src/adapters/api/request.ts", "src/adapters/api/host.ts"],
    seeds: [
      Buffer.from("index=41&wait=30s\nlocalhost:4040\nhttp://localhost:4040"),
      Buffer.from("wait=500ms&index=0\n127.0.0.1\nhttps://127.255.0.9"),
      Buffer.from("index=9007199254740991&wait=5m&other=1\n[::1]:80\nnull"),
      Buffer.from("\nLOCALHOST.\nHTTP://[::1]"),
    ],
    mutate: bytesMutator(TOKENS),
    run(input) {
      const [query = "", host = "", origin = ""] = input.toString("latin1").split("\n");
      const isHost = isLoopbackAuthority(host);
      const isOrigin = isSameOrigin(origin, host);
      require(!isHost || isThisMachine(hostOf(`http://${host}/`)), "an accepted Host must name this machine");
      require(!isHost || !isOrigin || isThisMachine(hostOf(origin)), "an accepted Origin must name this machine");
      return `${queried(query)}, host ${isHost}, origin ${isOrigin}`;
    },
  };
}
