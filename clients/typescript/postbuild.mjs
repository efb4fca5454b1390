/** Adjusts the output of tsc, in dist/ or in the directory that the first argument names. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const directory = process.argv[2] ?? fileURLToPath(new URL("dist", import.meta.url));
for (const name of readdirSync(directory)) {
  const file = join(directory, name);
  const text = readFileSync(file, "utf8");
  if (name.endsWith(".d.ts")) {
    // tsc keeps the extension ".ts" in these imports, which TypeScript 4 cannot resolve.
    writeFileSync(file, text.replaceAll(/(from "\.\/[\w-]+)\.ts"/gu, '$1.js"'));
  } else if (name.endsWith(".js")) {
    // An ESM bundle has no `require`.
    writeFileSync(file, text.replaceAll(/require\(("node:[\w/]+")\)/gu, "process.getBuiltinModule($1)"));
  }
}
