/** A copy of examples/service, installed and deployed with the commands of its page. Its job is due every minute. */
import { copyFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathOf } from "../../../scripts/tools.ts";
import { ROOT } from "../../support/chart/helm.ts";
import { recipe } from "../../support/chart/recipes.ts";
import type { cleanUpAfterAll } from "../../support/cleanup.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { waitFor } from "../../support/timeout.ts";
import { CLUSTER_TIMEOUT_MS, IMAGE, machine, Namespace, TIMEOUT_FLAG } from "./kubernetes.ts";
import type { ServiceDatabase } from "./service-database.ts";

export const PAGE = "docs/install/example-chart.md";
/** Makes Helm give up long before the progress deadline. It also limits the migration and the rollback. */
export const FAILURE_TIMEOUT_FLAG = "--timeout=100s";
export const FIRST_PASSWORD = "first";
/** The table that each release's worker needs. The database lacks that of the third. */
const TABLES = ["orders", "orders", "coupons"];

export const until = <T>(attempt: () => T | Promise<T>): Promise<T> => waitFor(attempt, CLUSTER_TIMEOUT_MS, 500);

async function loadRelease(directory: string, release: number, table: string): Promise<void> {
  mkdirSync(directory);
  for (const name of ["web", "worker", "report", "migrate"]) {
    copyFileSync(join(import.meta.dirname, "service-programs.mjs"), join(directory, name));
  }
  writeFileSync(join(directory, "release.json"), JSON.stringify({ release, table }));
  await machine("load-program", `shop:${release}`, directory);
}

export class ExampleRelease {
  readonly namespace: Namespace;
  /** Contains the clone, and the copy of the chart. */
  readonly #folder: string;
  readonly #databaseUrl: string;

  private constructor(namespace: Namespace, folder: string, databaseUrl: string) {
    this.namespace = namespace;
    this.#folder = folder;
    this.#databaseUrl = databaseUrl;
  }

  /** Loads the images `shop:1` to `shop:3`, starts the database, and copies the chart. */
  static async prepare(
    prefix: string,
    database: ServiceDatabase,
    defer: ReturnType<typeof cleanUpAfterAll>,
  ): Promise<ExampleRelease> {
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    const clone = join(directory.path, "tenure");
    for (const path of ["examples/service", "charts/tenure", "sql"]) {
      cpSync(join(ROOT, path), join(clone, path), { recursive: true });
    }
    for (const [index, table] of TABLES.entries()) await loadRelease(join(clone, `${index}`), index + 1, table);

    const namespace = await Namespace.create(prefix);
    defer(() => namespace.remove());
    // The tests run in the network of the control plane, which every pod can reach.
    const server = await namespace.kubectl("config", "view", "-o=jsonpath={.clusters[0].cluster.server}");
    const url = await database.listen(new URL(server).hostname);
    defer(() => database.close());
    // A busy task would keep its pod for half an hour.
    defer(() => database.tasks.forEach((task) => (task.isBusy = false)));

    await namespace.shell(recipe("copy", PAGE).replace("dependency update", "$& --skip-refresh"), clone);
    return new ExampleRelease(namespace, directory.path, url);
  }

  install(tool: "helm" | "helm3"): Promise<void> {
    const commands = recipe("install", PAGE)
      .replace(/postgres:\S+/u, this.#urlWith(FIRST_PASSWORD))
      .replace(/^helm/mu, `"${pathOf(tool)}" --namespace=${this.namespace.name}`);
    return this.#follow(commands, 1, TIMEOUT_FLAG);
  }

  deploy(release: number, timeoutFlag = TIMEOUT_FLAG): Promise<void> {
    return this.#follow(recipe("deploy", PAGE), release, timeoutFlag);
  }

  async setPassword(password: string): Promise<void> {
    const patch = { stringData: { DATABASE_URL: this.#urlWith(password) } };
    await this.namespace.kubectl("patch", "secret/shop", `--patch=${JSON.stringify(patch)}`);
  }

  /** The name, the replicas and the image of each Deployment. */
  async deployments(): Promise<readonly string[]> {
    const fields = "{.metadata.name} {.spec.replicas} {.spec.template.spec.containers[0].image}";
    const lines = await this.namespace.kubectl(
      "get",
      "deployments",
      `-o=jsonpath={range .items[*]}${fields}{"\\n"}{end}`,
    );
    return lines.trim().split("\n");
  }

  async ofPods(app: string, path: string): Promise<readonly string[]> {
    const values = await this.namespace.kubectl(
      "get",
      "pods",
      `--selector=app=${app}`,
      `-o=jsonpath={.items[*]${path}}`,
    );
    return values.split(" ");
  }

  ofPod(pod: string, path: string): Promise<string> {
    return this.namespace.kubectl("get", "pod", pod, `-o=jsonpath={${path}}`);
  }

  #urlWith(password: string): string {
    return this.#databaseUrl.replace("//", `//shop:${password}@`);
  }

  #follow(commands: string, release: number, timeoutFlag: string): Promise<void> {
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const images = `--set=image=shop:${release},tenure.image.repository=${repository},tenure.image.tag=${tag}`;
    const options = `${images} '--set=schedule=* * * * *' ${timeoutFlag}`;
    return this.namespace.shell(commands.replace(/--timeout \w+/u, options), this.#folder);
  }
}
