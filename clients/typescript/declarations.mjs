/**
 * Rewrites the imports in the declaration files from "./hold.ts" to "./hold.js". tsc keeps the ".ts" extension there,
 * which TypeScript 4 cannot resolve.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

const directory = new URL("dist/", import.meta.url);
for (const name of readdirSync(directory).filter((file) => file.endsWith(".d.ts"))) {
  const file = new URL(name, directory);
  writeFileSync(file, readFileSync(file, "utf8").replaceAll(/(from "\.\/[\w-]+)\.ts"/gu, '$1.js"'));
}
