/**
 * Runs the sidecar's bundle without compiling it again, which is much of the CPU time of a short-lived sidecar.
 * This file is JavaScript because stripping its types would cost as much.
 *
 * The arguments are the cache directory, the bundle, and the V8 flags to set before the bundle runs.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire, flushCompileCache } from "node:module";
import { dirname, join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";

/** By then, a sidecar has usually joined a group, so the cache includes the functions that it needs for that. */
const WARM_MS = 3_000;
const BUILT_IN_MODULES = "assert cluster crypto dns fs/promises http https os timers/promises tty worker_threads";

const [directory = "", main = "", ...flags] = process.argv.slice(2);
process.argv = [process.execPath, main];
// Most sidecars are killed before Node.js would write its cache.
flushCompileCache();

// V8 rejects the precompiled code of Node's own modules once these flags are set, so the modules are loaded first.
for (const name of BUILT_IN_MODULES.split(" ")) process.getBuiltinModule(name);
for (const flag of flags) setFlagsFromString(flag);

const bytes = readFileSync(main);
const cache = join(directory, `${process.version}-${crc32(bytes)}`);
const source = bytes.toString().replace(/^#!/u, "//");
const script = new Script(`(function (exports, require, module, __filename, __dirname) {${source}\n})`, {
  filename: main,
  cachedData: existsSync(cache) ? readFileSync(cache) : undefined,
});

setTimeout(() => {
  if (existsSync(cache)) return;
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${cache}.${process.pid}`, script.createCachedData());
  renameSync(`${cache}.${process.pid}`, cache);
}, WARM_MS).unref();

const module = { exports: {} };
script.runInThisContext()(module.exports, createRequire(main), module, main, dirname(main));
