/** The fields of a program's report, which arrives both from `tenure-run` and from peers. */
import * as v from "valibot";
import { MAX_NAME_LENGTH } from "../../base/limits.ts";
import { EXIT_CAUSES, PROGRAM_STATES } from "./api.ts";

const MAX_EXIT_STATUS = 255;

export const programState = v.picklist(PROGRAM_STATES);

export const workloadName = v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_NAME_LENGTH));

export const exitFields = {
  status: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(MAX_EXIT_STATUS)),
  cause: v.picklist(EXIT_CAUSES),
};
