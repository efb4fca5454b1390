/** Gives every property test a fixed seed, so that a failure can be repeated. FUZZ_SEED selects another. */
import * as fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env["FUZZ_SEED"] ?? 20_261_122) });
