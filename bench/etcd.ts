/**
 * Runs a local three-member etcd cluster with real fsync, as a baseline. The handover benchmark uses etcd's election
 * API over HTTP, with two candidates that connect to different members.
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathOf } from "../scripts/tools.ts";
import { type HttpResponse, prepareRequest, pauseMs } from "./http-client.ts";
import { pidOf } from "./footprint.ts";

const ETCD = process.env["BENCH_ETCD"] ?? pathOf("etcd");
const MEMBERS = [0, 1, 2];
const CLIENT_PORT = 23_790;
const PEER_PORT = 23_890;
const LEASE_SECONDS = 600;
const ELECTION = Buffer.from("bench").toString("base64");

interface Leader {
  readonly name: string;
  readonly key: string;
  readonly rev: string;
  readonly lease: string;
}

export function hasEtcd(): boolean {
  return existsSync(ETCD);
}

/** Starts the cluster, calls `run` with the process IDs of its members, and stops the cluster. */
export async function withEtcd<T>(run: (pids: readonly number[]) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), "etcd-"));
  const members = MEMBERS.map((member) => startMember(member, directory));
  try {
    return await run(members.map(({ pid }) => pid));
  } finally {
    await Promise.all(members.map((member) => member.stop()));
    await rm(directory, { recursive: true });
  }
}

/** Measures the milliseconds from a resign request until the other candidate learns that it is the leader. */
export function measureEtcdHandovers(runs: number): Promise<readonly number[]> {
  return withEtcd(async () => {
    const leases = await Promise.all([0, 1].map(grantLease));
    const campaign = (member: number): Promise<HttpResponse> =>
      requestEtcd(member, "/v3/election/campaign", { name: ELECTION, lease: leases[member], value: "" });
    const durations: number[] = [];
    let leader = leaderOf(await campaign(0));
    for (let run = 0; run < runs; run += 1) {
      const holder = run % 2;
      const next = campaign(1 - holder);
      const resign = await prepareRequest(portOf(holder), "POST", "/v3/election/resign", { leader });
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

function startMember(member: number, directory: string): { readonly pid: number; stop(): Promise<unknown> } {
  const [client, peer] = [urlOf(CLIENT_PORT, member), urlOf(PEER_PORT, member)];
  const child = spawn(
    ETCD,
    [
      ["--name", `e${member}`, "--data-dir", join(directory, `e${member}`), "--log-level", "fatal"],
      ["--listen-client-urls", client, "--advertise-client-urls", client],
      ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      ["--initial-cluster", MEMBERS.map((other) => `e${other}=${urlOf(PEER_PORT, other)}`).join(",")],
    ].flat(),
    { stdio: "ignore" },
  );
  const ended = new Promise((resolve) => child.once("exit", resolve));
  return {
    pid: pidOf(child),
    stop() {
      child.kill("SIGKILL");
      return ended;
    },
  };
}

/** Retries until the members have elected a leader. */
async function grantLease(member: number): Promise<string> {
  for (;;) {
    try {
      const { text } = await requestEtcd(member, "/v3/lease/grant", { TTL: LEASE_SECONDS });
      return (JSON.parse(text) as { readonly ID: string }).ID;
    } catch {
      await delay(100);
    }
  }
}

/** The client port of a member. Indexes wrap around. */
export function portOf(member: number): number {
  return CLIENT_PORT + (member % MEMBERS.length);
}

function urlOf(firstPort: number, member: number): string {
  return `http://127.0.0.1:${firstPort + member}`;
}

async function requestEtcd(member: number, path: string, body: unknown): Promise<HttpResponse> {
  const response = await (await prepareRequest(portOf(member), "POST", path, body))();
  if (response.status !== 200) throw new Error(`etcd: ${response.status} ${response.text}`);
  return response;
}
