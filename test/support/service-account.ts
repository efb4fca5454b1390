/**
 * Preloaded into a process, so that it reads its service account below the directory that the SERVICE_ACCOUNT_ROOT
 * variable names. A mount would need root.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

/** The environment variables that preload this module. */
export function serviceAccountEnv(directory: string): Record<string, string> {
  return { NODE_OPTIONS: `--import=${import.meta.url}`, SERVICE_ACCOUNT_ROOT: directory };
}

const root = process.env["SERVICE_ACCOUNT_ROOT"];

if (root !== undefined) {
  for (const name of ["accessSync", "existsSync", "readFileSync", "watch"] as const) {
    const original: (...args: never[]) => unknown = fs[name];
    Reflect.set(fs, name, (path: unknown, ...rest: readonly unknown[]): unknown => {
      const isRedirected = typeof path === "string" && path.startsWith("/var/run/secrets/");
      return Reflect.apply(original, fs, [isRedirected ? root + path : path, ...rest]) as unknown;
    });
  }
  syncBuiltinESMExports();
}
