/**
 * Imitates macOS for a Node.js process and its children, when preloaded through NODE_OPTIONS. The project's code sees
 * the platform "darwin", and finds no /proc, no /sys, no abstract sockets, shorter socket paths and only one IPv4
 * loopback address. The kernel, the clocks and the file system remain those of Linux.
 */
import childProcess from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Server } from "node:net";

const PRELOAD = `--import=${import.meta.url}`;
const MAX_SOCKET_PATH_BYTES = 103;
const READERS = ["access", "exists", "lstat", "open", "readdir", "readFile", "readlink", "stat"];

/** Node.js and the packages must see the real platform, in order to load their native parts. */
function platformOfCaller() {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const trace = {};
  Error.stackTraceLimit = 1;
  Error.prepareStackTrace = (_error, [caller]) => caller?.getFileName() ?? "node:";
  Error.captureStackTrace(trace, platformOfCaller);
  const file = trace.stack;
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return file.startsWith("node:") || file.includes("/node_modules/") ? "linux" : "darwin";
}

function hideKernelFiles(owner, name) {
  const read = owner[name];
  if (read === undefined) return;
  const hidden = (path) =>
    typeof path === "string" ? path.replace(/^\/(?=(?:proc|sys)(?:\/|$))/u, "/missing/") : path;
  owner[name] = Object.assign((path, ...rest) => read(hidden(path), ...rest), read);
}

/** Returns the error code with which macOS would refuse these arguments of `listen`, or null. */
function refusalOf(first, second) {
  const { path, host } = typeof first === "object" ? first : { path: first, host: second };
  if (typeof path === "string" && (path.startsWith("\0") || Buffer.byteLength(path) > MAX_SOCKET_PATH_BYTES)) {
    return "EINVAL";
  }
  return typeof host === "string" && host.startsWith("127.") && host !== "127.0.0.1" ? "EADDRNOTAVAIL" : null;
}

Object.defineProperty(process, "platform", { configurable: true, get: platformOfCaller });

for (const name of READERS) {
  hideKernelFiles(fs, `${name}Sync`);
  hideKernelFiles(fs.promises, name);
}

const { listen } = Server.prototype;
Server.prototype.listen = function listenOrRefuse(...args) {
  const code = refusalOf(...args);
  if (code === null) return listen.apply(this, args);
  process.nextTick(() => this.emit("error", Object.assign(new Error(`listen ${code}`), { code })));
  return this;
};

// The demo gives its sidecars NODE_OPTIONS of their own.
const { spawn } = childProcess;
childProcess.spawn = (program, args, options) => {
  const inherited = options?.env?.NODE_OPTIONS ?? "";
  if (options?.env === undefined || inherited.includes(PRELOAD)) return spawn(program, args, options);
  return spawn(program, args, { ...options, env: { ...options.env, NODE_OPTIONS: `${inherited} ${PRELOAD}` } });
};

syncBuiltinESMExports();
