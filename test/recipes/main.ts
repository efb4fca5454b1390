/**
 * Tests the recipes of the guide on high availability with the real programs: `npm run verify -- recipes [NAME]...`.
 *
 * It requires root, Python, Go and PostgreSQL, and the tools etcd and kube-apiserver. The programs are installed in
 * .cache/recipes. They run in private network and PID namespaces, so they reach no other host and leave no process.
 */
import { spawnSync } from "node:child_process";
import { dagster } from "./dagster.ts";
import { jupyterHub } from "./jupyterhub.ts";
import { kubeRay } from "./kuberay.ts";
import { execute, type Recipe } from "./recipe.ts";
import { runScenario } from "./scenario.ts";

const RECIPES: Readonly<Record<string, Recipe>> = { jupyterhub: jupyterHub, dagster, kuberay: kubeRay };
const ISOLATED = "--isolated";

function runIsolated(name: string): boolean {
  const namespaces = ["--net", "--pid", "--fork", "--mount-proc", "--kill-child"];
  // The shell is the first process of the namespace, and reaps orphans.
  const command = ["sh", "-c", '"$@"; exit $?', "sh", process.execPath, import.meta.filename, ISOLATED, name];
  return spawnSync("unshare", [...namespaces, ...command], { stdio: "inherit" }).status === 0;
}

async function main(args: readonly string[]): Promise<number> {
  const names = args.length === 0 ? Object.keys(RECIPES) : args.filter((arg) => arg !== ISOLATED);
  let failed = 0;
  for (const name of names) {
    const recipe = RECIPES[name];
    if (recipe === undefined) {
      console.error(`usage: npm run verify -- recipes [${Object.keys(RECIPES).join("|")}]...`);
      return 2;
    }
    if (args.includes(ISOLATED)) {
      execute(["ip", "link", "set", "lo", "up"]);
      await runScenario(recipe);
      return 0;
    }
    console.log(name);
    recipe.install();
    if (!runIsolated(name)) failed += 1;
  }
  console.log(`${names.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

process.exit(await main(process.argv.slice(2)));
