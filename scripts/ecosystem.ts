/**
 * The Go programs that the tests in test/ecosystem run, for scripts/tools.ts. Neither conda-forge nor Debian has a
 * current build of them. One module requires them all, so that they share one compilation of Kubernetes' libraries.
 */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { folderOf } from "./schemas.ts";

export interface Component {
  readonly module: string;
  readonly version: string;
  /** The import path of the program. */
  readonly path: string;
  /** The folders with its custom resource definitions, by module and version. */
  readonly definitions?: Readonly<Record<string, string>>;
  /** Older modules that only this program needs, as in a `replace` directive. */
  readonly pins?: readonly string[];
}

function component(module: string, version: string, folder = "", definitions?: string): Component {
  const own = definitions === undefined ? {} : { [`${module}@${version}`]: definitions };
  return { module, version, path: `${module}${folder}`, definitions: own };
}

/** The controllers watch the resources of source-controller, which the tests do not run. */
function fluxController(name: string, version: string): Component {
  const module = `github.com/fluxcd/${name}`;
  const modules = [`${module}@${version}`, "github.com/fluxcd/source-controller@v1.10.4"];
  const definitions = Object.fromEntries(modules.map((each) => [each, "config/crd/bases"]));
  return { ...component(module, version), definitions };
}

/** 0.96.0 requires an untagged version of prom-label-proxy, which not every module proxy serves. */
const operator = (folder: string, definitions?: string): Component => ({
  ...component("github.com/prometheus-operator/prometheus-operator", "v0.95.2", folder, definitions),
  pins: ["github.com/prometheus/prometheus v0.315.1", "github.com/prometheus/alertmanager v0.34.2"],
});

export const COMPONENTS = {
  "prometheus-operator": operator("/cmd/operator", "example/prometheus-operator-crd"),
  "prometheus-config-reloader": operator("/cmd/prometheus-config-reloader"),
  // The module's version for Prometheus 3.17.1.
  prometheus3: component("github.com/prometheus/prometheus", "v0.317.1", "/cmd/prometheus"),
  "kube-state-metrics": component("k8s.io/kube-state-metrics/v2", "v2.21.0"),
  alertmanager: {
    ...component("github.com/prometheus/alertmanager", "v0.35.1", "/cmd/alertmanager"),
    pins: ["github.com/KimMachineGun/automemlimit v0.7.5"],
  },
  "cert-manager": {
    ...component("github.com/cert-manager/cert-manager", "v1.22.0", "", "deploy/crds"),
    path: "./programs/cert-manager",
  },
  "kustomize-controller": fluxController("kustomize-controller", "v1.10.0"),
  "helm-controller": fluxController("helm-controller", "v1.7.3"),
  "kube-router": component("github.com/cloudnativelabs/kube-router/v2", "v2.12.1", "/cmd/kube-router"),
} as const satisfies Readonly<Record<string, Component>>;

/** The `replace` directives of Flux's controllers, which Go ignores in a dependency. */
const PINS = [
  "github.com/opencontainers/go-digest v1.0.1-0.20231025023718-d50d2fec9c98",
  "sigs.k8s.io/kustomize/api v0.21.1",
  "sigs.k8s.io/kustomize/kyaml v0.21.1",
];

/** The tags omit most of Prometheus's service discoveries. Without optimization, the build is a third shorter. */
export const COMPONENT_FLAGS = [
  "-tags=remove_all_sd,enable_kubernetes_sd",
  "-gcflags=all=-N -l -dwarf=false",
  "-gcflags=std=",
];

/** Alertmanager embeds its web interface, which its module does not contain. Returns a copy with an empty one. */
function copyAlertmanager(directory: string): string {
  const { module, version } = COMPONENTS.alertmanager;
  const copy = join(directory, "alertmanager-source");
  cpSync(folderOf(`${module}@${version}`, directory), copy, { recursive: true });
  // Go's module cache is read-only.
  execFileSync("chmod", ["-R", "u+w", copy]);

  const pages = join(copy, "ui", "app", "dist");
  mkdirSync(pages);
  writeFileSync(join(pages, "index.html"), "");
  return "./alertmanager-source";
}

/** Makes the directory a module in which `go build -mod=mod` can build the component. */
export function writeModule(target: Component, directory: string): void {
  cpSync(join(import.meta.dirname, "..", "test", "ecosystem", "programs"), join(directory, "programs"), {
    recursive: true,
  });

  const lines = [
    "module tools.local",
    "go 1.27",
    ...new Set(Object.values(COMPONENTS).map(({ module, version }) => `require ${module} ${version}`)),
    ...[...PINS, ...(target.pins ?? [])].map((pin) => `replace ${pin.split(" ")[0]} => ${pin}`),
  ];
  if (target === COMPONENTS.alertmanager) lines.push(`replace ${target.module} => ${copyAlertmanager(directory)}`);
  writeFileSync(join(directory, "go.mod"), `${lines.join("\n")}\n`);
}

export function copyDefinitions({ definitions = {} }: Component, target: string, cwd: string): void {
  for (const [module, folder] of Object.entries(definitions)) {
    mkdirSync(target, { recursive: true });
    cpSync(join(folderOf(module, cwd), folder), target, { recursive: true });
  }
}
