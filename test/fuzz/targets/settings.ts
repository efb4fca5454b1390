/**
 * Environment variables (src/config).
 *
 * Invariants: accepted settings round-trip when written out explicitly, and every error message is printable.
 */
import { printable } from "../../../src/cli/format.ts";
import { renderConfigErrors } from "../../../src/cli/config-errors.ts";
import { readSettings } from "../../../src/config/read-settings.ts";
import { type Key, KEYS, type Settings, VARIABLES } from "../../../src/config/variables.ts";
import { bytesMutator } from "../engine/bytes.ts";
import { require, same, type Target } from "../engine/target.ts";

const POD = { KUBERNETES_SERVICE_HOST: "10.0.0.1" };
// oxfmt-ignore
const VALUES = [
  "2s", "300ms", "1.5s", "0", "0.25s", "1h", "1h0", "1e3", "0.1", ".5", "0.499999", "3", "50", "51", "-0", "+3",
  "drain", "handover", "file:", "file:g", "127.0.0.1", "::1", "[::1]:53", "[::1", "fe80::1%eth0", "localhost", "a.b",
  "A.B.", "x".repeat(64), "/data", "true", "tcp://10.0.0.1:1", "-", "--", "=", "\0", "TENURE_",
  "TENURE_X_SERVICE_HOST=", "trace",
];

/** Parses NUL-separated `NAME=value` pairs. */
function environmentOf(input: Buffer): Record<string, string> {
  const pairs = input.toString("utf8").split("\0");
  return Object.fromEntries(pairs.map((pair) => [pair.split("=", 1).join(""), pair.slice(pair.indexOf("=") + 1)]));
}

/** Formats each setting as a user would write it, omitting those that are unset or cannot be written. */
function writtenOut(settings: Settings): Record<string, string> {
  const texts = KEYS.flatMap((key): readonly (readonly [string, string])[] => {
    // Setting this timeout, even to its default, also applies it to a program that polls `GET /`.
    if (key === "applicationTimeoutMs" && settings.keepsSilentElectors) return [];
    // Setting this timeout, even to its default, also applies it to a holder that extends its deadline.
    if (key === "drainTimeoutMs" && settings.maxDrainMs !== settings.drainTimeoutMs) return [];
    const text = textOf(key, settings[key]);
    return text === null ? [] : [[VARIABLES[key].name, text]];
  });
  return Object.fromEntries(texts);
}

function textOf(key: Key, value: Settings[Key]): string | null {
  if (typeof value === "object" && value !== null) {
    if (!("kind" in value)) return [...value].map((pair) => pair.join("=")).join(",");
    return value.kind === "file" ? `file:${value.path}` : value.name;
  }
  if (key === "clockDrift") return Number(value).toFixed(15);
  if (typeof value !== "number" || !key.endsWith("Ms")) return value === null ? null : String(value);
  // A heartbeat interval that is derived from the lease duration may be fractional.
  return Number.isInteger(value) ? `${value}ms` : null;
}

export function open(): Target {
  const base = [
    "TENURE_SERVICE=app-peers.default.svc.cluster.local",
    "TENURE_GROUP_LEASE=file:/run/group",
    "TENURE_DATA_DIR=/data",
    "TENURE_INSECURE_PEERS=true",
  ];
  const seeds = [
    [...base, "TENURE_NAME=app-0", "TENURE_LEASE_DURATION=1.5s", "TENURE_PEER_PORT=tcp://10.0.0.1:7400"],
    ["TENURE_SERVICE=a.b", "TENURE_REPLICAS=1", "KUBERNETES_SERVICE_HOST=10.0.0.1", "TENURE_TLS_DIR=/tls"],
    [...base, "TENURE_DNS_SERVER=[::1]:53", "TENURE_HEARTBEAT_INTERVAL=100ms", "TENURE_CLOCK_DRIFT=.2"],
  ];
  return {
    covers: ["src/config/"],
    seeds: [Buffer.from(base.join("\0")), ...seeds.map((pairs) => Buffer.from(pairs.join("\0")))],
    mutate: bytesMutator([...KEYS.map((key) => `${VARIABLES[key].name}=`), ...VALUES]),
    sample: 300,
    run(input) {
      const env = environmentOf(input);
      const reading = readSettings(env, "app-0");
      if (reading.kind === "settings") {
        const again = readSettings({ ...POD, ...writtenOut(reading.settings) }, "app-0");
        require(again.kind === "settings" &&
          same(again.settings, reading.settings), "accepted settings must round-trip");
        return Object.entries(reading.settings)
          .filter(([, value]) => value !== null)
          .map(([key]) => key)
          .join();
      }
      const lines = renderConfigErrors(reading.faults).split("\n");
      require(lines.every((line) => printable(line) === line), "the output must not contain control characters");
      return [...new Set(reading.faults.map(({ name, problem }) => (name in env ? "?" : name) + problem))]
        .sort()
        .join()
        .replaceAll(/\d+/gu, "#")
        .slice(0, 120);
    },
  };
}
