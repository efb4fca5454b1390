/** The Lease as the API server stores it: a JSON object that is updated with conditional merge patches. */
import type { ErrorCode } from "../../../src/base/errors.ts";

interface Lease {
  readonly metadata: {
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly annotations: Readonly<Record<string, string>>;
  };
  readonly spec: { readonly leaseDurationSeconds: number };
}

export class LeaseServer {
  #lease: Lease | null = null;
  #writes = 0;

  get annotations(): Lease["metadata"]["annotations"] {
    return this.#lease?.metadata.annotations ?? {};
  }

  get durationMs(): number {
    return 1_000 * (this.#lease?.spec.leaseDurationSeconds ?? 0);
  }

  get(): Lease | ErrorCode {
    return this.#lease ?? "kubernetes_not_found";
  }

  create(body: string): Lease | ErrorCode {
    return this.#lease === null ? this.#store(merge({}, JSON.parse(body))) : "kubernetes_conflict";
  }

  patch(body: string): Lease | ErrorCode {
    if (this.#lease === null) return "kubernetes_not_found";
    const patch = JSON.parse(body) as Lease;
    if (patch.metadata.resourceVersion !== this.#lease.metadata.resourceVersion) return "kubernetes_conflict";
    return this.#store(merge(this.#lease, patch));
  }

  #store(object: unknown): Lease {
    this.#writes += 1;
    this.#lease = merge(object, { metadata: { uid: "lease", resourceVersion: String(this.#writes) } }) as Lease;
    return this.#lease;
  }
}

/** RFC 7396: null removes a field, and a field that the patch omits stays. */
function merge(target: unknown, patch: unknown): unknown {
  if (typeof patch !== "object" || patch === null) return patch;
  const result = new Map(Object.entries(target ?? {}));
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) result.delete(name);
    else result.set(name, merge(result.get(name), value));
  }
  return Object.fromEntries(result);
}
