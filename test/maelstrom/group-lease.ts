/** The group lease under Maelstrom, stored in one key of its lin-kv service instead of the Kubernetes API server. */
import { TenureError } from "../../src/base/errors.ts";
import type { GroupLeaseStore, VersionedGroupRecord, GroupRecord } from "../../src/ports/group-lease.ts";
import type { Body, Network } from "./network.ts";

/** The object's version is its whole text, which a write counter makes unique. */
export class MaelstromGroupLease implements GroupLeaseStore {
  readonly close = (): void => undefined;
  readonly #network: Network;
  #writes = 0;

  constructor(network: Network) {
    this.#network = network;
  }

  async read(): Promise<VersionedGroupRecord | null> {
    const { type, value } = await this.#request({ type: "read" });
    const version = String(value);
    return type === "read_ok" ? { version, record: JSON.parse(version) as GroupRecord } : null;
  }

  async write(record: GroupRecord, version: string | null): Promise<string | null> {
    this.#writes += 1;
    const text = JSON.stringify({ ...record, write: `${this.#network.self} ${this.#writes}` });
    const swap = { type: "cas", from: version, to: text, create_if_not_exists: version === null };
    return (await this.#request(swap)).type === "cas_ok" ? text : null;
  }

  async #request(body: object): Promise<Body> {
    const response = await this.#network.request("lin-kv", { ...body, key: "group lease" });
    if (response === null) throw new TenureError("group_lease_unavailable", "lin-kv did not respond");
    return response;
  }
}
