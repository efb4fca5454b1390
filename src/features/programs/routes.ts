/** The routes on which `tenure-run` reports. */
import * as v from "valibot";
import { parse, Token } from "../../adapters/api/body.ts";
import { readParameters, type RouteParameters } from "../../adapters/api/parameters.ts";
import { sendJson } from "../../adapters/api/reply.ts";
import { route, type Routes } from "../../adapters/api/routes.ts";
import { TenureError } from "../../base/errors.ts";
import { MAX_NAME_LENGTH } from "../../base/limits.ts";
import type { OwnProgramReport, ProgramReports } from "./api.ts";
import { exitFields, programState, workloadName } from "./messages.ts";

const Program = v.strictObject(
  {
    token: Token,
    state: programState,
    status: v.optional(exitFields.status),
    cause: v.optional(exitFields.cause),
    startTimeoutMs: v.exactOptional(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
  },
  'an object with "token", "state" (starting, ready, not-ready or exited), optionally "startTimeoutMs" (1 or more) ' +
    'and, only if the program has exited, "status" (0 to 255) and "cause" (self, probe or stop)',
);
const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const Relay = v.strictObject(
  { held: Count, rejected: Count },
  'an object with "held" and "rejected" (integers, 0 or more)',
);
const Workload = v.strictObject({ name: workloadName }, `an object with "name" (1 to ${MAX_NAME_LENGTH} characters)`);

const PARAMETERS = {
  program: { query: [], body: Program.entries, types: { status: "integer", startTimeoutMs: "integer" } },
  relay: { query: [], body: Relay.entries, types: { held: "integer", rejected: "integer" } },
  workload: { query: [], body: Workload.entries },
} as const satisfies Readonly<Record<string, RouteParameters>>;

export function programRoutes(reports: ProgramReports): Routes {
  return {
    addTo(router) {
      const accept = (name: keyof typeof PARAMETERS, record: (body: unknown) => void): void => {
        route(router, `/${name}`, "PUT").put(async (req, res) => {
          record((await readParameters(req, PARAMETERS[name])).body);
          sendJson(res, 200, { recorded: true });
        });
      };
      accept("program", (body) => reports.reportProgram(parseProgramReport(body)));
      accept("workload", (body) => reports.reportWorkload(parse(Workload, body).name));
      accept("relay", (body) => reports.reportRelay(parse(Relay, body)));
    },
  };
}

/** Throws `body_invalid`. */
function parseProgramReport(body: unknown): OwnProgramReport {
  const { status, cause, ...report } = parse(Program, body);
  const { state } = report;
  if (state === "exited" && status !== undefined && cause !== undefined) return { ...report, exit: { status, cause } };
  if (state !== "exited" && status === undefined && cause === undefined) return { ...report, exit: null };
  throw new TenureError("body_invalid", `invalid request body: expected ${Program.message}`);
}
