/**
 * Checks that mutants are valid programs. A mutant that uses a name that no longer exists crashes, and would count as
 * killed without showing anything about the tests.
 *
 * Each mutated file is written next to its original in a copy of the source, so that one compiler run checks them all.
 */
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type Mutant, patched } from "./mutant.ts";

/**
 * The diagnostics that a mutant may cause, because they do not stop the program from running as its author intended.
 * Every other diagnostic makes the mutant invalid.
 */
const HARMLESS: ReadonlySet<number> = new Set([
  // Unused declarations and unreachable code.
  6133, 6138, 6192, 6196, 6198, 7027,
  // Mismatched types, and conditions that have become constant.
  2322, 2345, 2367, 2375, 2379, 2739, 2740, 2741, 2769, 2872, 2873,
  // Missing return values, and assignments to readonly properties.
  2366, 7030, 2540, 2542,
  // Values that may be null or undefined.
  2531, 2532, 2533, 18047, 18048, 18049,
]);

const DIAGNOSTIC = /^(?<file>\S+)\(\d+,\d+\): error TS(?<code>\d+): (?<message>.*)$/gmu;

const variantOf = (file: string, index: number): string => file.replace(/\.ts$/u, `.mutant${index}.ts`);

/** Returns the compiler errors of each invalid mutant. Throws if the compiler fails or the source itself is invalid. */
export function compileErrors(root: string, mutants: readonly Mutant[]): ReadonlyMap<Mutant, readonly string[]> {
  const errors = new Map<Mutant, readonly string[]>();
  if (mutants.length === 0) return errors;
  for (const { groups } of compile(root, mutants).matchAll(DIAGNOSTIC)) {
    const { file = "", code = "", message = "" } = groups ?? {};
    const [suffix = "", index] = /\.mutant(\d+)/u.exec(file) ?? [];
    const mutant = mutants[Number(index)];
    if (mutant === undefined) throw new Error(`the unmodified source does not compile: ${file}: ${message}`);
    // In code that the mutant has made unreachable, the compiler narrows variables to `never`.
    if (HARMLESS.has(Number(code)) || message.includes("type 'never'")) continue;
    errors.set(mutant, [...(errors.get(mutant) ?? []), `${file.replace(suffix, "")}: TS${code}: ${message}`]);
  }
  return errors;
}

function compile(root: string, mutants: readonly Mutant[]): string {
  const copy = mkdtempSync(join(tmpdir(), "tenure-mutants-"));
  try {
    for (const name of ["src", "package.json"]) cpSync(join(root, name), join(copy, name), { recursive: true });
    symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
    const files = mutants.flatMap((mutant, index) => writeVariant(copy, mutant, index));
    // The features extend the types of the ports.
    const include = ["src/**/*.d.ts", "src/features/*/api.ts", "src/ports"];
    const config = { extends: join(root, "tsconfig.json"), files, include };
    writeFileSync(join(copy, "tsconfig.json"), JSON.stringify(config));
    const tsc = join(root, "node_modules", ".bin", "tsc");
    const { status, stdout, stderr, error } = spawnSync(tsc, ["--pretty", "false"], {
      cwd: copy,
      encoding: "utf8",
      maxBuffer: 2 ** 26,
    });
    if (status !== 0 && (status === null || stdout.search(DIAGNOSTIC) < 0)) {
      throw new Error(`the compiler did not run: ${error?.message ?? stdout + stderr}`);
    }
    return stdout;
  } finally {
    rmSync(copy, { recursive: true });
  }
}

/** Writes the files that a mutant changes, and returns their names. These files import each other's variants. */
function writeVariant(root: string, { patches }: Mutant, index: number): readonly string[] {
  const byFile = Map.groupBy(patches, ({ file }) => file);
  return [...byFile].map(([file, edits]) => {
    const source = edits.reduce(patched, readFileSync(join(root, file), "utf8"));
    const linked = source.replaceAll(/(?<=from ")\.[^"]+/gu, (path) =>
      byFile.has(join(dirname(file), path)) ? variantOf(path, index) : path,
    );
    writeFileSync(join(root, variantOf(file, index)), linked);
    return variantOf(file, index);
  });
}
