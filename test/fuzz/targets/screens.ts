/**
 * The CLI's rendering of sidecar responses (src/cli). An input is a list of NUL-separated strings, which are used as
 * names, versions and messages.
 *
 * Invariant: the output contains no terminal control characters, whatever those strings contain.
 */
import { stripVTControlCharacters } from "node:util";
import { renderStatus } from "../../../src/cli/status.ts";
import { printable } from "../../../src/cli/format.ts";
import { createFakeApplication } from "../../support/fake-application.ts";
import { bytesMutator } from "../engine/bytes.ts";
import { require, type Target } from "../engine/target.ts";

const MAX_LINES = 40_000;

function shown(texts: readonly string[]): string {
  const text = (at: number): string => texts[at % texts.length] ?? "";
  const application = createFakeApplication();
  application.follow(text(0), text(1) === "" ? "draining" : "no-quorum");
  const known = application.cluster();
  const members = known.members.map((member, at) => ({ ...member, name: text(at), version: text(at + 3) }));
  const cluster = { ...known, group: text(1), self: text(2), trouble: text(3), holder: text(0), members };
  const history = application.history();
  const tenures = history.tenures.map((tenure, at) => ({ ...tenure, name: text(at + 2) }));
  const waiting = [{ name: text(1), waitedMs: 17 }];
  const lock = (at: number) => ({ name: text(at), holder: at === 1 ? null : text(0), token: null, keptMs: 0, waiting });
  const locks = { group: "app", self: "app-1", leader: null, held: [], waiting: [], locks: [1, 2, 3].map(lock) };
  const lines = stripVTControlCharacters(renderStatus(cluster, { ...history, tenures }, locks)).split("\n");
  require(lines.length < MAX_LINES, "the number of lines must be bounded");
  require(lines.every((line) => printable(line) === line), "the output must not contain control characters");
  return String(Math.min(lines.length, 40));
}

export function open(): Target {
  return {
    covers: ["src/cli/status.ts", "src/cli/diagnose.ts", "src/cli/format.ts", "src/cli/locks.ts"],
    seeds: [Buffer.from("app-0\0app\0app-1\0a pod is away"), Buffer.from("\u001b[2J\0\u202e\0\n\r\0")],
    mutate: bytesMutator(["\0", "\u001b[31m", "\u2028", "\u009b", "app-0", "\t"]),
    run: (input) => shown(input.toString("utf8").split("\0")),
  };
}
