/** The chart in examples/service and its images, and the manual's values for it. */
import { copyFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { parse } from "yaml";
import { IMAGE, machine, Namespace } from "../../cluster/support/kubernetes.ts";
import { CHART, ROOT } from "../../support/chart/helm.ts";
import { recipe } from "../../support/chart/recipes.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import type { Defer } from "./components.ts";

export const GROUP = "shop-tenure";
/** Three workers, and two pods for the jobs. */
export const SIDECARS = 5;

const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
export const TENURE_IMAGE = { image: { repository, tag } };

/** Returns a block of values from the page on production. */
export const documented = (name: string): object => parse(recipe(name, "docs/operations/production.md")) as object;

export class Shop {
  readonly directory: string;
  readonly chart: string;
  readonly #defer: Defer;

  private constructor(directory: string, defer: Defer) {
    this.directory = directory;
    this.chart = join(directory, "service");
    this.#defer = defer;
  }

  /** Loads the images shop:1 and shop:2, which differ only in their names. */
  static async prepare(defer: Defer): Promise<Shop> {
    const { path, remove } = await createTemporaryDirectory();
    defer(remove);
    const shop = new Shop(path, defer);
    cpSync(join(ROOT, "examples", "service"), shop.chart, { recursive: true });
    cpSync(CHART, join(shop.chart, "charts", "tenure"), { recursive: true });

    const programs = join(path, "programs");
    mkdirSync(programs);
    for (const name of ["web", "worker", "report", "migrate"]) {
      copyFileSync(join(import.meta.dirname, "programs.mjs"), join(programs, name));
    }
    const entryPoints = [join(import.meta.dirname, "crashing-leader.ts")];
    const outfile = join(programs, "crashing-leader.mjs");
    await build({ entryPoints, outfile, bundle: true, platform: "node", format: "esm" });
    for (const image of ["shop:1", "shop:2"]) await machine("load-program", image, programs);
    return shop;
  }

  /** The namespace has the Secret that the chart requires. */
  async createNamespace(name: string): Promise<Namespace> {
    const namespace = await Namespace.create(`tenure-${name}`);
    this.#defer(() => namespace.remove());
    await namespace.kubectl("create", "secret", "generic", "shop");
    return namespace;
  }

  /** Installs or upgrades examples/service, with further values under `tenure`. */
  deploy(namespace: Namespace, image: string, tenure: readonly object[], ...args: readonly string[]): Promise<string> {
    const values = [{ image }, ...[TENURE_IMAGE, ...tenure].map((each) => ({ tenure: each }))];
    return namespace.helm("upgrade", "--install", "shop", this.chart, ...this.#files(namespace, values), ...args);
  }

  /** Installs the standalone chart as the same group, with one command of the image shop:1. */
  installAlone(namespace: Namespace, command: readonly string[], ...values: readonly object[]): Promise<string> {
    const workload = { kind: "Deployment", image: "shop:1", command };
    const common = { ...TENURE_IMAGE, lease: { duration: "5s" }, workload };
    return namespace.helm("install", GROUP, CHART, ...this.#files(namespace, [common, ...values]));
  }

  #files(namespace: Namespace, values: readonly object[]): readonly string[] {
    return values.map((each, index) => {
      const path = join(this.directory, `${namespace.name}-${index}.json`);
      writeFileSync(path, JSON.stringify(each));
      return `--values=${path}`;
    });
  }
}
