/**
 * Checks a workload's service account, and keeps it through an uninstall or pruning, so that the last pod can release
 * the group.
 */
import type { Group } from "./group.ts";
import type { Manifest } from "./manifests.ts";
import type { Report } from "./report.ts";
import { AnyObject } from "./schemas.ts";
import { accountOf, neighborsOfKind, titleOf, type Workload } from "./workload.ts";

const HOOK_REMEDIES: Readonly<Record<string, string>> = {
  "helm.sh/hook":
    "and if the release is installed, upgrade once with --take-ownership. " +
    "If a pre-install Job uses this account, give that Job a hook account of its own",
  "argocd.argoproj.io/hook":
    'create the account early with argocd.argoproj.io/sync-wave: "-1", and run the Jobs that need it as Sync hooks',
};

function findAccount(workload: Workload): Manifest | undefined {
  return neighborsOfKind(workload, "/ServiceAccount").find(({ name }) => name === accountOf(workload));
}

/** The annotations of the group's Role that the account lacks. A choice that the account states is left as it is. */
function missingAnnotations(account: Manifest | undefined, { name, objects }: Group): [string, string][] {
  const role = objects.find((object) => titleOf(object) === `Role/${name}`);
  const existing = account?.as(AnyObject).metadata.annotations ?? {};
  return Object.entries(role?.as(AnyObject).metadata.annotations ?? {}).flatMap(([key, wanted]): [string, string][] => {
    const current = existing[key];
    const value = String(wanted);
    if (typeof current !== "string" || current === "") return [[key, value]];
    // Argo CD's annotations are lists of options.
    const options = current.split(",").map((option) => option.split("=")[0]?.trim());
    return key.endsWith("-options") && !options.includes(value.split("=")[0]) ? [[key, `${current},${value}`]] : [];
  });
}

/** The command cannot replace the account, because the pods may depend on its permissions or pull secrets. */
export function checkDefaultAccount(workload: Workload, report: Report): void {
  if (accountOf(workload) !== "default") return;
  const problem = "The pods use the default service account, so every pod that names none can write the group's Lease.";
  report.found("default-account", workload.title, `${problem} Give the pods their own account; see SECURITY.md.`);
}

/** Argo CD's value Skip makes no hook. */
function hookKeyOf(object: Manifest | undefined): string | undefined {
  const annotations = object?.as(AnyObject).metadata.annotations ?? {};
  return Object.keys(HOOK_REMEDIES).find((key) => annotations[key] && annotations[key] !== "Skip");
}

/** Each upgrade replaces a hook, which invalidates the account's tokens. The pods of a hook do not live that long. */
export function checkHookAccount(workload: Workload, report: Report): void {
  const key = hookKeyOf(findAccount(workload));
  if (key === undefined || hookKeyOf(workload.manifest) !== undefined) return;
  const problem = "The account is a hook, which is replaced while the pods run, and the group then loses its leader.";
  const remedy = `Remove the annotation ${key}, ${HOOK_REMEDIES[key]}.`;
  report.found("hook-account", `ServiceAccount/${accountOf(workload)}`, `${problem} ${remedy}`);
}

export function checkAccount(workload: Workload, group: Group, report: Report): void {
  const account = findAccount(workload);
  const missing = missingAnnotations(account, group).map(([key, value]) => `"${key}: ${value}"`);
  // Kubernetes creates the default account, so no deployment tool deletes it unless it is among the manifests.
  if (missing.length === 0 || (account === undefined && accountOf(workload) === "default")) return;
  const problem = "If this account is deleted before the pods have stopped, their successors wait for minutes.";
  const remedy = `Annotate it with ${missing.join(", ")}.`;
  report.found("unprotected-account", `ServiceAccount/${accountOf(workload)}`, `${problem} ${remedy}`);
}

export function protectAccount(workload: Workload, group: Group, report: Report): void {
  const account = findAccount(workload);
  if (account === undefined) return checkAccount(workload, group, report);
  const missing = missingAnnotations(account, group);
  if (missing.length === 0) return;
  const { metadata } = account.as(AnyObject);
  metadata.annotations = { ...metadata.annotations, ...Object.fromEntries(missing) };
  report.changed(titleOf(account), "kept after an uninstall or pruning, so that the last pod can release the group");
}
