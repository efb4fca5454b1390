import { describe, expect, it } from "vitest";
import { importsOf } from "./support/imports.ts";
import { FILL, mask } from "./support/mask.ts";

/** Masks the text, and shows each fill character as `#`. */
const shown = (text: string): string => mask(text).replaceAll(FILL, "#");

describe("mask", () => {
  it.each([
    ["a trailing comment", "a; // b\nc", "a;     \nc"],
    ["a multi-line comment", "a /* b\nc */ d", "a     \n     d"],
    ["a string with an escaped quote", String.raw`f("a\"b") + 'c'`, String.raw`f("####") + '#'`],
    ["a comment marker in a string", 'x("http://y") // z', 'x("########")     '],
    ["a template", "`a${b}c`", "`#${b}#`"],
    ["a template nested in a substitution with braces", "`a${f({ b: `c${d}` })}e`", "`#${f({ b: `#${d}` })}#`"],
    ["a string that looks like a substitution", "'${a}' `\\${b}`", "'####' `#####`"],
    ["a regular expression with a slash in a class", String.raw`x = /[/"]\/a/u; "b"`, String.raw`x = /#######/u; "#"`],
    ["a division", "a / b / c; (d) / 2 // e", "a / b / c; (d) / 2     "],
    ["a regular expression after return", "() => { return /a'b/; }", "() => { return /###/; }"],
    ["a character outside the basic plane", '"\u{1f511}" + a', '"##" + a'],
  ])("blanks %s", (_, text, expected) => {
    expect(shown(text)).toBe(expected);
    expect(mask(text)).toHaveLength(text.length);
  });

  it("rejects invalid source", () => {
    expect(() => mask("if (")).toThrow(SyntaxError);
  });
});

describe("importsOf", () => {
  it("finds every form of import, and nothing in comments and strings", () => {
    const text = [
      'import a from "./a.ts";',
      "import type {\n  B,\n} from './b.ts';",
      'export * from "./c.ts";',
      'export { d } from "./d.ts"',
      'import "./e.ts";',
      'const f = await import("./f.ts");',
      'type G = import("./g.ts").G;',
      "const i = await import(name);",
      '// import j from "./j.ts";',
      "const k = \"import k from './k.ts'\";",
      'this.import("./l.ts");',
      'export const from = [1]; const m = "m";',
    ].join("\n");
    expect(importsOf(text).map(({ specifier }) => specifier)).toEqual([
      "./a.ts",
      "./b.ts",
      "./c.ts",
      "./d.ts",
      "./e.ts",
      "./f.ts",
      "./g.ts",
      null,
    ]);
  });
});
