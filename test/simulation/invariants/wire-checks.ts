/**
 * The simulated network carries objects, whereas a real receiver closes the connection if a message fails its schema.
 * This check is a spectator, not one of `Checks`, because the schemas cannot be bundled for the playground.
 */
import * as v from "valibot";
import { NO_SPECTATOR, type Spectator } from "../engine/spectator.ts";
import { check } from "./violation.ts";
import { MESSAGE_SCHEMAS, toSchemaInput } from "../../support/codec.ts";

export const WIRE_CHECKS: Spectator = {
  ...NO_SPECTATOR,
  onSend(from, _to, message) {
    const { issues } = v.safeParse(MESSAGE_SCHEMAS[message.kind], toSchemaInput(message), { abortEarly: true });
    if (issues === undefined) return;
    check(false, "bounds", () => `n${from} sends an invalid ${message.kind}: ${v.summarize(issues)}`);
  },
};
