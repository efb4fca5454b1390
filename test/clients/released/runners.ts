/** Runs the tests in a source tree with each language's test framework, and collects the result of each test. */
import { execFile } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { installPython, pythonWith } from "../../../scripts/python.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { compileTests, downloadJars, SPRING_AND_JUNIT } from "../java.ts";

export interface Workspace {
  /** Has the layout of the repository. */
  readonly root: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

interface Execution {
  readonly isSuccess: boolean;
  readonly output: string;
}

interface Report extends Execution {
  /** A skipped test has not passed. */
  readonly results: readonly { readonly name: string; readonly hasPassed: boolean }[];
}

interface Runner {
  readonly name: string;
  readonly needs: readonly string[];
  readonly files: string;
  /** Matches the declaration of a test in one of the files. */
  readonly declaration: RegExp;
  run(workspace: Workspace): Promise<Report>;
}

export const RUNNERS: readonly Runner[] = [
  {
    name: "Go",
    needs: ["go"],
    files: "clients/go/**/*_test.go",
    declaration: /^func Test\w+\(\w+ \*testing\.T\)/gmu,
    run: runGo,
  },
  {
    name: "Python",
    needs: ["python3"],
    files: "clients/python/tests/*.py",
    declaration: /def test_/gu,
    run: runPython,
  },
  {
    name: "JUnit",
    needs: ["javac", "mvn"],
    files: "test/clients/drivers/*Test.java",
    declaration: /@(?:Parameterized)?Test\b/gu,
    run: runJUnit,
  },
  // Besides the TypeScript library, these tests run programs that use the Python and Java libraries.
  {
    name: "Vitest",
    needs: ["python3", "javac", "mvn"],
    files: "test/clients/*.test.ts",
    declaration: /^ *it[.(]/gmu,
    run: runVitest,
  },
];

const PYTHON_PACKAGES = [
  "celery==5.7.0",
  "apscheduler==3.11.4",
  "freezegun==1.5.5",
  "time-machine==3.6.0",
  "sqlalchemy==2.1.11",
];

function execute({ root, env, signal }: Workspace, program: string, ...args: readonly string[]): Promise<Execution> {
  return new Promise((resolve) => {
    execFile(program, args, { cwd: root, env, signal, maxBuffer: Infinity }, (error, stdout, stderr) =>
      resolve({ isSuccess: error === null, output: stdout + stderr }),
    );
  });
}

async function runGo(workspace: Workspace): Promise<Report> {
  const modules = globSync(join(workspace.root, "clients/go/**/go.mod")).map((path) => dirname(path));
  const runs = await Promise.all(
    modules
      .filter((cwd) => globSync("**/*_test.go", { cwd }).length > 0)
      .map((cwd) => {
        const packages = new Set(globSync("**/*_test.go", { cwd }).map((path) => dirname(path)));
        const own = [...packages].filter((path) => path === "." || !modules.includes(join(cwd, path)));
        // With -trimpath, the build cache serves every copy of the library.
        return execute(
          workspace,
          "go",
          "test",
          "-C",
          cwd,
          "-trimpath",
          "-vet=off",
          "-count=1",
          "-v",
          ...own.map((path) => `./${path}`),
        );
      }),
  );
  const output = runs.map((run) => run.output).join("");
  const results = [...output.matchAll(/^--- (\w+): (\S+)/gmu)].map(([, status, name = ""]) => ({
    name,
    hasPassed: status === "PASS",
  }));
  return { isSuccess: runs.every((run) => run.isSuccess), output, results };
}

async function runPython(workspace: Workspace): Promise<Report> {
  const failure = await installPython(PYTHON_PACKAGES);
  if (failure !== null) throw new Error(failure);
  const env = { ...workspace.env, PYTHONPATH: join(workspace.root, "clients/python/src") };
  const run = await execute(
    { ...workspace, env },
    pythonWith(PYTHON_PACKAGES),
    "-m",
    "unittest",
    "discover",
    "-v",
    "-s",
    "clients/python/tests",
  );
  // Log lines can appear between the name of a test and its status.
  const results = run.output.split(/^(?=test_\w+ \()/mu).flatMap((section) => {
    const [, name] = /^test_\w+ \(([\w.]+)\)/u.exec(section) ?? [];
    return name === undefined ? [] : [{ name, hasPassed: /(?:^|\.\.\. )ok$/mu.test(section) }];
  });
  return { ...run, results };
}

async function runJUnit(workspace: Workspace): Promise<Report> {
  const { root } = workspace;
  const classes = await compileTests(await downloadJars(SPRING_AND_JUNIT), root);
  const classPath = ["-cp", classes.join(delimiter)];
  const options = ["execute", `--scan-classpath=${classes[0]}`, "--reports-dir=.", "--disable-ansi-colors"];
  const run = await execute(workspace, "java", ...classPath, "org.junit.platform.console.ConsoleLauncher", ...options);
  return withResults(run, join(root, "TEST-junit-jupiter.xml"));
}

async function runVitest(workspace: Workspace): Promise<Report> {
  const options = [
    `--testTimeout=${HANG_TIMEOUT_MS}`,
    "--reporter=default",
    "--reporter=junit",
    "--outputFile=vitest.xml",
  ];
  const run = await execute(
    workspace,
    process.execPath,
    "node_modules/vitest/vitest.mjs",
    "run",
    "--no-cache",
    "--maxWorkers=3",
    ...options,
  );
  return withResults(run, join(workspace.root, "vitest.xml"));
}

/** Adds the results from a report in JUnit's XML format. */
function withResults(run: Execution, path: string): Report {
  const cases = (existsSync(path) ? readFileSync(path, "utf8") : "").split("<testcase").slice(1);
  const results = cases.map((text) => ({
    name: (/ name="([^"]*)"/u.exec(text)?.[1] ?? "").replaceAll("&gt;", ">").replaceAll("&apos;", "'"),
    hasPassed: !/<(?:failure|error|skipped)\b/u.test(text),
  }));
  return { ...run, results };
}
