/** Tests that `tenure inject` accepts manifests as people have them, and preserves what it does not change. */
import { describe, expect, it } from "vitest";
import { Manifests, MAX_INPUT_BYTES } from "../../../../src/cli/inject/manifests.ts";
import { resolvePlain } from "../../../../src/cli/inject/scalars.ts";
import { AnyObject } from "../../../../src/cli/inject/schemas.ts";
import { at, Rendering } from "../../../support/chart/helm.ts";
import { runInject } from "../../../support/inject.ts";
import { refused, service, SINGLETON, workload } from "../../../support/chart/inject-manifests.ts";

const OTHER = `# A comment.
apiVersion:   v1
kind: ConfigMap
metadata: {name: a,   name: b}
data:
    a: |+
      ---

`;
const DEPLOYMENT = `# Source: wiki
apiVersion: apps/v1
kind: Deployment
metadata:
  name: wiki # the name
  labels: &labels
    app: wiki
spec:
  selector: { matchLabels: *labels }
  template:
    metadata:
      labels:
        <<: *labels
      annotations:
    spec:
      terminationGracePeriodSeconds: 0100
      activeDeadlineSeconds: 9007199254740993
      containers:
        # The program.
        - name: wiki
          command: [wiki, "on", '0644', 2001-01-01, 1:30, !!str 12, "\\u2028"]
          stdin: yes
          args:
          livenessProbe: { exec: { command: [a] }, periodSeconds: 010 }
      volumes:
        - name: a
          secret: { defaultMode: 0644 }
`;

/** These functions encode a file as PowerShell does, with a byte order mark. */
const utf8 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`);
const utf16le = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, "utf16le");
const utf16be = (text: string): Buffer => utf16le(text).swap16();

async function outputOf(input: string | Buffer): Promise<string> {
  const { status, stdout, stderr } = await runInject(input, SINGLETON);
  expect(status, stderr).toBe(0);
  return stdout;
}

describe("YAML input", () => {
  it("keeps other documents byte for byte, including empty ones", async () => {
    const [before, after] = [`${OTHER}---\n--- # empty\n`, `---\n${OTHER}...\n---`];
    const output = await outputOf(`${before}---\n${DEPLOYMENT}${after}`);
    expect(output.slice(0, before.length)).toBe(before);
    expect(output).toContain(`${after}\n---\napiVersion:`);
  });

  it("keeps the comments and the scalars of a changed document", async () => {
    const output = await outputOf(DEPLOYMENT);
    const kept = ["# Source: wiki", "name: wiki # the name", "# The program.", "defaultMode: 0644", "stdin: yes"];
    for (const text of [...kept, "Seconds: 9007199254740993", "Seconds: 0100"]) expect(output).toContain(text);
    const command = ["wiki", '"on"', '"0644"', '"2001-01-01"', '"1:30"', '"12"', '"\\u2028"'];
    expect(output).toContain(command.map((word) => `            - ${word}\n`).join(""));
    expect(output).toContain('"periodSeconds":8,"terminationGracePeriodSeconds":64');
  });

  it("changes a value with an anchor in only one place", async () => {
    const deployment = new Rendering(await outputOf(DEPLOYMENT)).get("Deployment");
    expect(deployment.metadata.labels).toEqual({ app: "wiki" });
    expect(at(deployment, "spec", "template", "metadata", "labels")).toMatchObject({
      app: "wiki",
      "tenure/group": "lock",
    });
  });

  it("may have CRLF", async () => {
    const text = `${OTHER}---\n${DEPLOYMENT}`;
    const expected = await outputOf(text);
    expect(await outputOf(text.replaceAll("\n", "\r\n"))).toBe(expected.replaceAll("\n", "\r\n"));
  });

  it.each([
    ["UTF-8", utf8],
    ["UTF-16LE", utf16le],
    ["UTF-16BE", utf16be],
  ])("may be %s with a byte order mark, also in concatenated files", async (_, encode) => {
    const files = [`# Größe 😀 \uFFFD\n${OTHER}`, `---\n${DEPLOYMENT}`].map((text) => text.replaceAll("\n", "\r\n"));
    const expected = await outputOf(files.join(""));
    expect(expected).toContain("# Größe 😀 \uFFFD\r\n");
    expect(await outputOf(encode(files.join("")))).toBe(expected);
    expect(await outputOf(Buffer.concat(files.map(encode)))).toBe(expected);
  });

  it.each([
    ["a lone surrogate", utf16le(`${OTHER}# \uD83D\n`), "UTF-16LE"],
    ["a lone surrogate", utf16be(`${OTHER}# \uDE00\n`), "UTF-16BE"],
    ["half a code unit", utf16le(`${OTHER}# a`).subarray(0, -1), "UTF-16LE"],
    ["a truncated character", utf8(`${OTHER}# ö`).subarray(0, -1), "UTF-8"],
    ["UTF-16 after UTF-8", Buffer.concat([utf8(OTHER), utf16le(`---\n${DEPLOYMENT}`)]), "UTF-8"],
  ])("is refused with %s (%#)", async (_, input, encoding) => {
    expect(await refused(input)).toContain(`line 9: expected ${encoding} text, but found an invalid byte sequence`);
  });

  it("may be a List", async () => {
    const list = `apiVersion: v1\nkind: List\nitems: ${JSON.stringify([service({}), workload()])}`;
    const { objects } = new Manifests(Buffer.from(await outputOf(list)));
    expect(objects.slice(0, 3).map(({ kind }) => kind)).toEqual(["Service", "Deployment", "PodDisruptionBudget"]);
    expect(await outputOf(list)).toContain("--relay=17400:80");
  });

  it.each([
    ["0644", 420],
    ["0o17", 15],
    ["0x1F", 31],
    ["-0b11", -3],
    ["1_000", 1000],
    ["08", 8],
    ["1e3", 1000],
    ["on", true],
    ["N", false],
    ["~", null],
    ["9007199254740993", 9007199254740993n],
    ["0xFFFFFFFFFFFFFFFF", 2n ** 64n - 1n],
    ["+0xFFFFFFFFFFFFFFFF", "+0xFFFFFFFFFFFFFFFF"],
    ["0x10000000000000000", "0x10000000000000000"],
    ["0b-1", -1],
    [".2_5", 0.25],
    ["._5", "._5"],
    ["1:30", "1:30"],
    ["1.2.3", "1.2.3"],
    ["oN", "oN"],
  ])("reads %s as Kubernetes does", (text, value) => {
    expect(resolvePlain(text)).toBe(value);
  });
});

describe("JSON input", () => {
  it("gives JSON, with large integers intact", async () => {
    const other = '{\n\t"apiVersion": "v1", "kind": "ConfigMap", "data": {"a": "}\\"\\ud83d\\ude00"}}';
    const deployment = JSON.stringify(workload({ pod: { activeDeadlineSeconds: 1 } })).replace(
      ":1}",
      ":9007199254740993}",
    );
    const output = await outputOf(other + deployment);
    expect(output.slice(0, other.length)).toBe(other);
    expect(output).toContain('"activeDeadlineSeconds": 9007199254740993');
    const objects = output.split(/\n(?=\{)/u).map((text) => JSON.parse(text) as unknown);
    expect(at(objects, 1, "spec", "replicas")).toBe(3);
    expect(await outputOf(output)).toBe(output);
  });
});

describe("invalid input", () => {
  const aliases = Array.from({ length: 9 }, (_, n) => `a${n + 1}: &a${n + 1} [${`*a${n},`.repeat(9)}]`).join(", ");

  it.each([
    ["a syntax error", "a: 1\n b: 2: 3", "line 11: invalid YAML"],
    ["text", "\nRelease has been upgraded", "line 12: expected a Kubernetes object"],
    ["a missing kind", "apiVersion: v1", "line 11: kind is missing"],
    ["a template", "a: 1\nb: {{ .Values.b }}", "line 12: a key is not a string"],
    [
      "a wrong type",
      DEPLOYMENT.replace('"on"', "on"),
      "line 31: spec.template.spec.containers.0.command.1 is true: expected string",
    ],
    ["CR line ends", "a: 1\rb: 2\r", "line 11: a line ends with CR alone"],
    ["an unknown alias", "a: 1\nb: *c", "line 12: the alias *c has no anchor"],
    ["an alias within its anchor", "a: &a [*a]", "line 11: nested more than 200 levels"],
    ["aliases that multiply", `{a0: &a0 a, ${aliases}}`, "line 11: the input expands to more than"],
    ["deep nesting", "[".repeat(20_000), "line 11: "],
    ["too much text", `a: ${"a".repeat(MAX_INPUT_BYTES)}`, "line 11: the input exceeds 16 MiB"],
    ["binary data", "a: 1\nb: \u00FF", "line 12: expected UTF-8"],
  ])("with %s is reported with its position, and without output", async (_, text, message) => {
    expect(await refused(Buffer.from(`---\n${OTHER}---\n${text}`, "latin1"))).toContain(`document 2, ${message}`);
  });

  it("with aliases is limited as a whole, although each document is within the limit", async () => {
    const aliased = `---\n{apiVersion: v1, kind: A, a0: &a0 a, ${aliases.split(", ").slice(0, 6).join(", ")}}\n`;
    expect(await refused(aliased.repeat(40))).toContain("document 4, line 8: the input expands to more than");
  });

  it("does not include many documents whose aliases kubectl accepts", () => {
    const aliased = `---\n{apiVersion: v1, kind: A, a: &a [${"a,".repeat(300)}], b: [${"*a,".repeat(100)}]}\n`;
    expect(new Manifests(Buffer.from(aliased.repeat(75))).objects).toHaveLength(75);
  });

  it("with a directive is reported", async () => {
    expect(await refused(`%YAML 1.1\n---\n${OTHER}`)).toContain(
      "line 1: kubectl and Helm do not accept a YAML directive",
    );
  });

  it("that is truncated JSON is reported", async () => {
    expect(await refused(`${JSON.stringify(workload())}\n{"kind":\n"a`)).toContain("document 2, line 3: invalid YAML");
  });
});

describe("a changed document", () => {
  const HEADER = "apiVersion: v1\nkind: A\n";

  it.each([
    ["a folded string with a line of spaces", ">\n  a\n    \n  b", '"a\\n  \\nb\\n"'],
    ["a string that starts with a tab", "|2\n  \ta", '"\\ta\\n"'],
    ["an escaped noncharacter", '"\\uFFFE"', '"\\ufffe"'],
    ["an empty string with a tag", '!a:int ""', '""'],
  ])("keeps the value of %s", (_, scalar, printed) => {
    const manifests = new Manifests(Buffer.from(`${HEADER}metadata: {}\ntext: ${scalar}\n`));
    for (const object of manifests.objects) object.as(AnyObject).metadata.name = "a";
    expect(manifests.print([])).toContain(`text: ${printed}\n`);
  });

  it.each(['"a\rb"', "|\n  a\u0085  b", "'a \u2028 b'", "|2\n    "])("cannot have the scalar %j", async (scalar) => {
    const input = `text: ${scalar}\n${DEPLOYMENT}`;
    expect(await refused(input, [...SINGLETON, "--check"])).toMatch(/document 1, line [12]: cannot preserve/u);
  });

  it("has the decoded value of a binary scalar where that moves", async () => {
    expect(await outputOf(DEPLOYMENT.replace("[a]", "[!!binary aGk=]"))).toContain('"command":["hi"]');
  });

  it("cannot have an empty key", async () => {
    expect(await refused(`${HEADER}: a\n`)).toContain("line 3: a key is empty");
  });

  it("has a string in place of a number that is out of range, as in Kubernetes", () => {
    expect(resolvePlain("1e393")).toBe("1e393");
  });
});
