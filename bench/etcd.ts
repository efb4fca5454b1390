/**
 * Runs a local three-member etcd cluster with TLS and real fsync, as a baseline. The handover benchmark uses etcd's
 * election API over HTTPS, with two candidates that connect to different members.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathOf } from "../scripts/tools.ts";
import { type Endpoint, withCertificates, withEndpoints } from "./endpoints.ts";
import { pidOf } from "./footprint.ts";
import { type HttpResponse, prepareRequest, pauseMs } from "./http-client.ts";

const ETCD = process.env["BENCH_ETCD"] ?? pathOf("bench-etcd");
const SIZE = 3;
const LEASE_SECONDS = 600;
const START_TIMEOUT_MS = 30_000;
const ELECTION = Buffer.from("bench").toString("base64");

export interface Etcd {
  readonly pids: readonly number[];
  /** The client port of each member. */
  readonly ports: readonly number[];
  readonly caFile: string;
}

interface Leader {
  readonly name: string;
  readonly key: string;
  readonly rev: string;
  readonly lease: string;
}

export function hasEtcd(): boolean {
  return existsSync(ETCD);
}

/** @param delayMs The delay in each direction between two members, and between a client and a member. */
export function withEtcd<T>(run: (etcd: Etcd) => Promise<T>, delayMs = 0): Promise<T> {
  return withCertificates((directory) =>
    withEndpoints(2 * SIZE, delayMs, async (endpoints) => {
      const [clients, peers] = [endpoints.slice(0, SIZE), endpoints.slice(SIZE)];
      const members = clients.map((client, member) => startMember(member, client, peers, directory));
      const exits = members.map((member) => once(member, "exit"));
      const ports = clients.map(({ dialPort }) => dialPort);
      const etcd = { pids: members.map(pidOf), ports, caFile: join(directory, "ca.crt") };
      try {
        await grantLease(etcd, 0);
        return await run(etcd);
      } finally {
        for (const member of members) member.kill("SIGKILL");
        await Promise.all(exits);
      }
    }),
  );
}

/** Measures the milliseconds from a resign request until the other candidate learns that it is the leader. */
export function measureEtcdHandovers(runs: number): Promise<readonly number[]> {
  return withEtcd(async (etcd) => {
    const leases = await Promise.all([0, 1].map((member) => grantLease(etcd, member)));
    const campaign = async (member: number): Promise<HttpResponse> =>
      (await prepare(etcd, member, "/v3/election/campaign", { name: ELECTION, lease: leases[member], value: "" }))();
    const durations: number[] = [];
    let leader = leaderOf(await campaign(0));
    for (let run = 0; run < runs; run += 1) {
      const holder = run % 2;
      const next = campaign(1 - holder);
      const resign = await prepare(etcd, holder, "/v3/election/resign", { leader });
      await delay(pauseMs());
      const sentAt = performance.now();
      const resigned = resign();
      const elected = await next;
      durations.push(elected.atMs - sentAt);
      leader = leaderOf(elected);
      await resigned;
    }
    return durations;
  });
}

function leaderOf({ text }: HttpResponse): Leader {
  return (JSON.parse(text) as { readonly leader: Leader }).leader;
}

function startMember(member: number, client: Endpoint, peers: readonly Endpoint[], directory: string): ChildProcess {
  const listening = (endpoint?: Endpoint): string => `https://127.0.0.1:${endpoint?.listenPort}`;
  const advertised = (endpoint?: Endpoint): string => `https://localhost:${endpoint?.dialPort}`;
  const options = [
    ["--name", `e${member}`, "--data-dir", `e${member}`, "--log-level", "fatal"],
    ["--listen-client-urls", listening(client), "--advertise-client-urls", advertised(client)],
    ["--listen-peer-urls", listening(peers[member]), "--initial-advertise-peer-urls", advertised(peers[member])],
    ["--initial-cluster", peers.map((peer, other) => `e${other}=${advertised(peer)}`).join(",")],
    ["--cert-file", "tls.crt", "--key-file", "tls.key"],
    ["--peer-cert-file", "tls.crt", "--peer-key-file", "tls.key", "--peer-trusted-ca-file", "ca.crt"],
  ];
  return spawn(ETCD, options.flat(), { cwd: directory, stdio: "ignore" });
}

/** Retries until the members have elected a leader. */
async function grantLease(etcd: Etcd, member: number): Promise<string> {
  const deadlineMs = performance.now() + START_TIMEOUT_MS;
  for (;;) {
    try {
      const { text } = await (await prepare(etcd, member, "/v3/lease/grant", { TTL: LEASE_SECONDS }))();
      return (JSON.parse(text) as { readonly ID: string }).ID;
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
      await delay(100);
    }
  }
}

/** Opens a connection, and resolves to a function that sends the request on it and expects status 200. */
async function prepare(etcd: Etcd, member: number, path: string, body: unknown): Promise<() => Promise<HttpResponse>> {
  const send = await prepareRequest(etcd.ports[member] ?? 0, "POST", path, body, etcd.caFile);
  return async () => {
    const response = await send();
    if (response.status !== 200) throw new Error(`etcd: ${response.status} ${response.text}`);
    return response;
  };
}
