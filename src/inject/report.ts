/** What `tenure inject` has changed and found. docs/reference/inject.md explains each finding. */

/**
 * An error stops the command, unless `--ignore` names the finding. So does a warning that Helm would discard. Advice is
 * a warning that never stops it, because pipelines that predate the finding do not ignore it.
 */
export const FINDINGS = {
  "per-pod-storage": "error",
  "read-write-once": "error",
  "port-clash": "error",
  "host-network": "error",
  udp: "error",
  "pid-1": "error",
  "network-policy": "error",
  dns: "error",
  "relay-bypassed": "error",
  "shared-group": "error",
  "local-data": "warning",
  "unknown-claim": "warning",
  "unknown-port": "warning",
  "shared-data": "warning",
  "other-containers": "warning",
  "same-port": "warning",
  "stop-signal": "warning",
  "own-election": "warning",
  autoscaler: "warning",
  "mutable-config": "advice",
  "no-fallback": "warning",
  "no-trial": "warning",
  "ordered-ready": "warning",
  egress: "warning",
  "quoted-lock": "warning",
  "default-image": "warning",
} as const;

export type Finding = keyof typeof FINDINGS;

/** The warnings in the text of a report that must reach the user, each with its line break. */
export function essentialWarningsIn(report: string): string[] {
  const names = Object.entries(FINDINGS).flatMap(([name, level]) => (level === "warning" ? [name] : []));
  return report.match(new RegExp(`^warning: .*\\[(?:${names.join("|")})\\]\\n`, "gmu")) ?? [];
}

export class Report {
  readonly #ignored: ReadonlySet<string>;
  readonly #changes = new Set<string>();
  readonly #warnings = new Set<string>();
  readonly #errors = new Set<string>();

  constructor(ignored: readonly string[]) {
    this.#ignored = new Set(ignored);
  }

  get isRefused(): boolean {
    return this.#errors.size > 0;
  }

  changed(subject: string, change: string): void {
    this.#changes.add(`${subject}: ${change}`);
  }

  found(finding: Finding, subject: string, message: string): void {
    if (this.#ignored.has(finding)) return;
    const level = FINDINGS[finding] === "error" ? "error" : "warning";
    (level === "error" ? this.#errors : this.#warnings).add(`${level}: ${subject}: ${message} [${finding}]`);
  }

  /** An error that cannot be ignored, because the command cannot continue. The message names the remedy. */
  needs(subject: string, message: string): void {
    this.#errors.add(`error: ${subject}: ${message}`);
  }

  lines(): string[] {
    if (!this.isRefused) return [...this.#changes, ...this.#warnings];
    const canIgnore = [...this.#errors].some((line) => line.endsWith("]"));
    const hint = canIgnore ? ["If a finding does not apply, pass --ignore with the name in brackets."] : [];
    return [...this.#warnings, ...this.#errors, ...hint];
  }
}
