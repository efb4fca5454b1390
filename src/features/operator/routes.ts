/** The routes of the commands that an operator can run from any pod. */
import { setImmediate as nextTurn } from "node:timers/promises";
import * as v from "valibot";
import { parse, Token, Transfer } from "../../adapters/api/body.ts";
import { PARAMETERS, readParameters } from "../../adapters/api/parameters.ts";
import { sendJson, sendListing } from "../../adapters/api/reply.ts";
import { route, type Routes } from "../../adapters/api/routes.ts";
import { TenureError } from "../../base/errors.ts";
import { MAX_LOCK_NAME_BYTES } from "../../base/limits.ts";
import { isLockName } from "../../base/lock-name.ts";
import type { Operator } from "./api.ts";

const Name = v.pipe(v.string(), v.check(isLockName));
const Revocation = v.strictObject(
  { name: Name, token: v.optional(v.nullable(Token), null) },
  'an object with "name" (a lock name) and optionally "token" (positive integer)',
);
const JobName = v.strictObject({ name: Name }, 'an object with "name" (a job name)');

export function operatorRoutes(operator: Operator): Routes {
  return {
    addTo(router) {
      route(router, "/cluster/locks", "GET, HEAD").get(async (req, res) => {
        const { query } = await readParameters(req, { query: ["prefix"] });
        const prefix = query.get("prefix") ?? "";
        if (Buffer.byteLength(prefix) > MAX_LOCK_NAME_BYTES) {
          throw new TenureError("query_invalid", `invalid prefix: expected at most ${MAX_LOCK_NAME_BYTES} bytes`);
        }
        const listing = await operator.locks(prefix);
        // Merging the pods' lists has already taken long enough for one turn.
        await nextTurn();
        await sendListing(res, () => listing);
      });

      route(router, "/cluster/revoke", "POST").post(async (req, res) => {
        const { body } = await readParameters(req, { query: [], body: Revocation.entries });
        const { name, token } = parse(Revocation, body);
        sendJson(res, 200, await operator.revoke(name, token));
      });

      route(router, "/jobs/forget", "POST").post(async (req, res) => {
        const { body } = await readParameters(req, { query: [], body: JobName.entries });
        const { name } = parse(JobName, body);
        await operator.forgetJob(name);
        sendJson(res, 200, { forgotten: true, name });
      });

      route(router, "/cluster/transfer", "POST").post(async (req, res) => {
        const { body } = await readParameters(req, PARAMETERS.transfer);
        sendJson(res, 200, await operator.transfer(parse(Transfer, body).to));
      });
    },
  };
}
