/** A Prometheus with the documented scrape configuration and the shipped rules, beside the project's test cluster. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { SERVERS } from "../../../scripts/tools.ts";
import { CHART } from "../../support/chart/helm.ts";
import { recipe } from "../../support/chart/recipes.ts";
import { freePort } from "../../process/support/free-port.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
}

export class Prometheus {
  readonly #address: string;
  readonly #child: ChildProcess;
  readonly #exit: Promise<unknown>;
  readonly #directory: TemporaryDirectory;

  private constructor(address: string, directory: TemporaryDirectory) {
    this.#address = address;
    this.#directory = directory;
    const program = join(SERVERS.prometheus, "bin", "prometheus");
    const args = [`--web.listen-address=${address}`, "--log.level=error"];
    this.#child = spawn(program, args, { cwd: directory.path, stdio: ["ignore", "ignore", "inherit"] });
    this.#exit = once(this.#child, "exit");
  }

  static async start(): Promise<Prometheus> {
    const config = parseDocument(recipe("scrape", "docs/operations/monitoring.md"));
    // This Prometheus runs outside a pod, so it has no service account.
    config.setIn(["scrape_configs", 0, "kubernetes_sd_configs", 0, "kubeconfig_file"], process.env["KUBECONFIG"]);
    // With the default of one minute, most scrapes would never be evaluated, and a false alert could go unnoticed.
    config.set("global", { evaluation_interval: "2s" });
    const directory = await createTemporaryDirectory();
    await writeFile(join(directory.path, "prometheus.yml"), config.toString());
    await copyFile(join(CHART, "files", "rules.yaml"), join(directory.path, "rules.yaml"));
    return new Prometheus(`127.0.0.1:${await freePort()}`, directory);
  }

  /** Returns the given label of each series in the result, in alphabetical order. */
  async labels(label: string, query: string): Promise<readonly string[]> {
    const response = await fetch(`http://${this.#address}/api/v1/query?query=${encodeURIComponent(query)}`);
    if (!response.ok) throw new Error(`${query}: ${await response.text()}`);
    const { data } = (await response.json()) as { data: { result: readonly Sample[] } };
    return data.result.map(({ metric }) => metric[label] ?? "").toSorted();
  }

  async stop(): Promise<void> {
    this.#child.kill();
    await this.#exit;
    await this.#directory.remove();
  }
}
