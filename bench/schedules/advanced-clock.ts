/** A preload that adds the milliseconds in the file CLOCK_OFFSET_FILE to the wall clock. */
import { readFileSync, watch } from "node:fs";

const file = process.env["CLOCK_OFFSET_FILE"] ?? "";
const realNow = Date.now;
let offsetMs = 0;

// The file is briefly empty while it is being written.
watch(file, () => (offsetMs = Math.max(offsetMs, Number(readFileSync(file, "utf8"))))).unref();
Date.now = (): number => realNow() + offsetMs;
