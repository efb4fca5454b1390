/** Named locks of tenure and of etcd behind the same few orders, so that both are measured by the same code. */
import type { LockListResponse } from "../src/ports/named-locks.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";
import { type Answer, Connection } from "./call.ts";
import { askEtcd, grantLease, portOf } from "./etcd.ts";

export interface LockService {
  readonly name: string;
  /** A client of the member in that place; places go round. */
  connect(place: number): Promise<LockClient>;
  /** How many clients wait for that lock. */
  waiting(lock: string): Promise<number>;
}

export interface LockClient {
  /** Waits for it; returns when the answer was here. */
  lock(lock: string): Promise<number>;
  unlock(lock: string): Promise<void>;
  close(): void;
}

let clients = 0;

export function locksOfGroup(group: LocalGroup): LockService {
  return {
    name: "tenure",
    async connect(place) {
      const { members } = group;
      const { ports } = members[place % members.length] ?? (await group.holder());
      const connection = await Connection.open(ports.api);
      clients += 1;
      const client = `client=bench-${clients}`;
      return {
        async lock(lock) {
          const path = `/locks/${lock}/leader?${client}`;
          let answer = await connection.ask("PUT", path);
          while (answer.status !== 200) {
            const { index } = JSON.parse(answer.text) as Partial<Leader>;
            if (index === undefined) throw refused("tenure", answer);
            answer = await connection.ask("PUT", `${path}&index=${index}&wait=60s`);
          }
          return answer.atMs;
        },
        async unlock(lock) {
          const answer = await connection.ask("POST", `/locks/${lock}/resign?${client}`);
          if (answer.status !== 200) throw refused("tenure", answer);
        },
        close: () => connection.close(),
      };
    },
    async waiting(lock) {
      const ask = async (member: Sidecar): Promise<number> => {
        const { waiting } = JSON.parse((await member.ask("GET", "/locks")).text) as LockListResponse;
        return waiting.filter(({ name }) => name === lock).length;
      };
      const counts = await Promise.all(group.members.map(ask));
      return counts.reduce((sum, count) => sum + count, 0);
    },
  };
}

/** Each client has a lease, granted before it is measured. */
export const LOCKS_OF_ETCD: LockService = {
  name: "etcd",
  async connect(place) {
    const lease = await grantLease(place);
    const connection = await Connection.open(portOf(place));
    const keys = new Map<string, string>();
    return {
      async lock(lock) {
        const answer = await connection.ask("POST", "/v3/lock/lock", { name: base64(lock), lease });
        if (answer.status !== 200) throw refused("etcd", answer);
        keys.set(lock, (JSON.parse(answer.text) as { readonly key: string }).key);
        return answer.atMs;
      },
      async unlock(lock) {
        const answer = await connection.ask("POST", "/v3/lock/unlock", { key: keys.get(lock) });
        if (answer.status !== 200) throw refused("etcd", answer);
      },
      close: () => connection.close(),
    };
  },
  async waiting(lock) {
    // The holder and all who wait have a key below that of the lock; "0" comes after "/".
    const range = { key: base64(`${lock}/`), range_end: base64(`${lock}0`), count_only: true };
    const { count = "0" } = JSON.parse((await askEtcd(0, "/v3/kv/range", range)).text) as { readonly count?: string };
    return Number(count) - 1;
  },
};

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

function refused(who: string, { status, text }: Answer): Error {
  return new Error(`${who}: ${status} ${text}`);
}
