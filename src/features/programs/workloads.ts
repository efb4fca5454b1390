/** The workload of each member's program, which reveals two different programs that compete for the default lock. */
import type { Member, MemberId } from "../../base/types.ts";
import type { ClusterMember } from "../../ports/application.ts";

export class Workloads {
  readonly #names = new Map<MemberId, string>();

  /** Also forgets the pods that are not among `members`. */
  record(id: MemberId, name: string, members: readonly Member[]): void {
    this.#names.set(id, name);
    const current = new Set(members.map((member) => member.id));
    for (const known of this.#names.keys()) if (!current.has(known)) this.#names.delete(known);
  }

  addTo(members: readonly ClusterMember[]): readonly ClusterMember[] {
    return members.map((member) => {
      const workload = this.#names.get(member.id);
      return workload === undefined ? member : { ...member, workload };
    });
  }
}
