/** A common interface to the named locks of tenure and etcd, so that the same code measures both. */
import type { LockListResponse } from "../src/ports/named-locks.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import type { Leader, Sidecar } from "../test/support/sidecar.ts";
import { type HttpResponse, Connection } from "./http-client.ts";
import { requestEtcd, grantLease, portOf } from "./etcd.ts";

export interface LockService {
  readonly name: string;
  /** Connects a client to the member with this index. Indexes wrap around. */
  connect(index: number): Promise<LockClient>;
  /** The number of clients that are waiting for the lock. */
  waiting(lock: string): Promise<number>;
}

export interface LockClient {
  /** Acquires the lock, and resolves to the time at which the grant arrived. */
  lock(lock: string): Promise<number>;
  unlock(lock: string): Promise<void>;
  close(): void;
}

let clients = 0;

export function locksOfGroup(group: LocalGroup): LockService {
  return {
    name: "tenure",
    async connect(index) {
      const { members } = group;
      const { ports } = members[index % members.length] ?? (await group.holder());
      const connection = await Connection.open(ports.api);
      clients += 1;
      const client = `client=bench-${clients}`;
      return {
        async lock(lock) {
          const path = `/locks/${lock}/leader?${client}`;
          let response = await connection.request("PUT", path);
          while (response.status !== 200) {
            const { index: changeIndex } = JSON.parse(response.text) as Partial<Leader>;
            if (changeIndex === undefined) throw requestError("tenure", response);
            response = await connection.request("PUT", `${path}&index=${changeIndex}&wait=60s`);
          }
          return response.atMs;
        },
        async unlock(lock) {
          const response = await connection.request("POST", `/locks/${lock}/resign?${client}`);
          if (response.status !== 200) throw requestError("tenure", response);
        },
        close: () => connection.close(),
      };
    },
    async waiting(lock) {
      const countWaiters = async (member: Sidecar): Promise<number> => {
        const { waiting } = JSON.parse((await member.request("GET", "/locks")).text) as LockListResponse;
        return waiting.filter(({ name }) => name === lock).length;
      };
      const counts = await Promise.all(group.members.map(countWaiters));
      return counts.reduce((sum, count) => sum + count, 0);
    },
  };
}

/** Each client obtains its etcd lease when it connects, outside the measured interval. */
export const LOCKS_OF_ETCD: LockService = {
  name: "etcd",
  async connect(index) {
    const lease = await grantLease(index);
    const connection = await Connection.open(portOf(index));
    const keys = new Map<string, string>();
    return {
      async lock(lock) {
        const response = await connection.request("POST", "/v3/lock/lock", { name: base64(lock), lease });
        if (response.status !== 200) throw requestError("etcd", response);
        keys.set(lock, (JSON.parse(response.text) as { readonly key: string }).key);
        return response.atMs;
      },
      async unlock(lock) {
        const response = await connection.request("POST", "/v3/lock/unlock", { key: keys.get(lock) });
        if (response.status !== 200) throw requestError("etcd", response);
      },
      close: () => connection.close(),
    };
  },
  async waiting(lock) {
    // The holder and each waiter have a key with the prefix "LOCK/". The character "0" follows "/" in ASCII.
    const range = { key: base64(`${lock}/`), range_end: base64(`${lock}0`), count_only: true };
    const { count = "0" } = JSON.parse((await requestEtcd(0, "/v3/kv/range", range)).text) as {
      readonly count?: string;
    };
    return Number(count) - 1;
  },
};

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

function requestError(service: string, { status, text }: HttpResponse): Error {
  return new Error(`${service}: ${status} ${text}`);
}
