/** The sidecar as src/main.ts runs it, but without any feature. */
import { hostname } from "node:os";
import { readSettings } from "../../../src/config/read-settings.ts";
import { runSidecar } from "../../../src/sidecar.ts";

const result = readSettings(process.env, hostname());
if (result.kind !== "settings") throw new Error(`invalid settings: ${JSON.stringify(result)}`);
await runSidecar(result.settings, { createFeatures: () => [] });
