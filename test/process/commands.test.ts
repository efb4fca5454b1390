/** Runs the CLI commands against real groups. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { runMain } from "./support/command.ts";
import type { HolderJournal } from "../support/holder-journal.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { reserveDeadPort } from "../support/dead-port.ts";
import {
  expectAfterDeadline,
  expectHigherToken,
  HEARTBEAT_MS,
  journalOf,
  LEASE_MS,
  startGroup,
} from "../support/process-test.ts";
import { type Leader, MAIN, type Sidecar } from "../support/sidecar.ts";

/** Built only if Go is installed. */
const TENURE = join(dirname(MAIN), "tenure");
const LONG_DRAIN = { TENURE_DRAIN_TIMEOUT: "60s" };

function addressOf(sidecar: Sidecar): Record<string, string> {
  return { TENURE_HTTP_PORT: String(sidecar.ports.api) };
}

/** `other` is not the default successor: among equal candidates, a handover prefers the smaller incarnation ID. */
async function holderAndOther(group: LocalGroup): Promise<{ holder: Sidecar; other: Sidecar; last: Leader }> {
  const holder = await group.untilFormed();
  const { members } = JSON.parse((await holder.request("GET", "/cluster")).text) as {
    members: { name: string; id: string }[];
  };
  const others = members.filter(({ name }) => name !== holder.name).toSorted((a, b) => (a.id < b.id ? 1 : -1));
  const [other] = others.map(({ name }) => group.member(name));
  if (other === undefined) throw new Error("expected a group of at least two pods");
  return { holder, other, last: await holder.leader() };
}

/** Confirms that the application of this tenure has stopped. */
async function confirm(journal: HolderJournal, holder: Sidecar, token: number | null): Promise<void> {
  expect(token, "the token of the draining tenure").not.toBeNull();
  journal.confirmed(token);
  expect((await holder.request("POST", "/resign", { body: { token } })).status).toBe(200);
}

describe("status", () => {
  it("reports the same leader in every pod of a healthy group", async () => {
    const group = await startGroup({ size: 3 });
    const { holder, last } = await holderAndOther(group);
    for (const pod of group.members) {
      const status = await runMain(["status"], addressOf(pod));
      expect(status).toMatchObject({ status: 0, stderr: "" });
      const [self, verb] = pod === holder ? [" (this pod)", "held"] : ["", "known"];
      expect(status.stdout).toContain(`\nholder    ${holder.name}${self}, token ${last.token}, ${verb} for `);
      expect(status.stdout).not.toContain("trouble");
      const row = new RegExp(`^${holder.name} +leader, holder +voter +\\S.* \\d+\\.\\d+\\.\\d+ `, "mu");
      expect(status.stdout).toMatch(row);
      expect(status.stdout).toContain(`\n${last.token}  ${holder.name}   current  `);
    }
    const { stdout } = await runMain(["status", "--json"], addressOf(holder));
    const { holder: received } = JSON.parse(stdout) as { holder: { name: string; token: number; forMs: number } };
    expect(received).toMatchObject({ name: holder.name, token: last.token });
    await group.until("the reported age of the tenure to increase", async () => {
      const later = JSON.parse((await holder.request("GET", "/cluster")).text) as { holderForMs: number };
      return later.holderForMs > received.forMs ? true : null;
    });
  });

  it("exits with 3 and names the missing pods when there is no quorum", async () => {
    const group = await startGroup({ size: 3 });
    const { holder, other } = await holderAndOther(group);
    await Promise.all(group.othersThan(other).map((member) => member.crash()));
    await group.until("the loss to be noticed", async () => ((await other.leader()).name === null ? true : null));
    await group.until("status to report the lost quorum", async () => {
      const { status, stdout } = await runMain(["status"], addressOf(other));
      if (!stdout.includes("no quorum: 1 of 3 voters")) return null;
      expect(status).toBe(3);
      expect(stdout).toContain(`kubectl -n default get pod ${holder.name} -o wide`);
      return true;
    });
  });
});

describe("a command", () => {
  it("names the required Node version when Node is too old", async () => {
    const required = Number(manifest.engines.node.replace(">=", ""));
    const found = `${required - 1}.9.0`;
    const source = `Object.defineProperty(process.versions, "node", { value: "${found}" })`;
    const old = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(source)}` };
    const { status, stderr } = await runMain(["status"], { ...old, TENURE_HTTP_PORT: String(await reserveDeadPort()) });
    expect(stderr).toBe(`tenure requires Node.js ${required} or later, but this is ${found}. Upgrade Node.js.\n`);
    expect(status).toBe(1);
  });
});

it.skipIf(!existsSync(TENURE))("the image's `tenure` executable also runs commands", async () => {
  const { stdout, status } = spawnSync(TENURE, ["--version"], { encoding: "utf8" });
  expect([status, stdout]).toEqual([0, (await runMain(["--version"])).stdout]);
});

describe("transfer", () => {
  it("keeps the lease until the application confirms, hands over to the pod named, and stays eligible", async () => {
    const group = await startGroup({ size: 3, env: LONG_DRAIN });
    const journal = journalOf(group);
    const { holder, other, last } = await holderAndOther(group);
    const command = runMain(["transfer", "--to", other.name], addressOf(holder));
    await holder.logged(({ event, cause }) => event === "draining" && cause === "transfer");
    expect(await holder.leader()).toMatchObject({ isLeader: false, reason: "draining", name: holder.name });
    // The application takes longer than a lease to stop, and no other pod may lead meanwhile.
    const before = await holder.metric("tenure_lease_renewals_total");
    await group.until("repeated lease renewals", async () => {
      const responses = await group.leaderResponses();
      for (const response of responses.filter(({ isLeader }) => isLeader)) expectAfterDeadline(response, last);
      for (const response of responses) expect(response).toMatchObject({ isLeader: false, name: holder.name });
      const renewals = (await holder.metric("tenure_lease_renewals_total")) ?? 0;
      return renewals > (before ?? 0) + LEASE_MS / HEARTBEAT_MS ? true : null;
    });
    // `status` shows that a handover is in progress.
    expect((await runMain(["status"], addressOf(holder))).stdout).toContain("this pod is draining");

    // The application names no successor, so the command's target applies.
    await confirm(journal, holder, last.token);
    const { status, stdout } = await command;
    const next = await (await group.untilAgreed(holder.name)).leader();
    expect(next.self).toBe(other.name);
    expect(stdout).toBe(`${holder.name} released the lock; ${other.name} holds it now\n`);
    expect(status).toBe(0);
    expectHigherToken(next.token, last.token);
    expect(JSON.parse((await holder.request("GET", "/eligibility")).text)).toEqual({ eligible: true });
    await journal.tenure(next.token);

    // Transfer back, to verify that the first pod really is eligible.
    const back = runMain(["transfer", "--to", holder.name], addressOf(other));
    await other.logged(({ event }) => event === "draining");
    await confirm(journal, other, next.token);
    expect((await back).stdout).toContain(`; ${holder.name} holds it now\n`);
  });

  it("waits for the drain timeout and the last issued deadline if the application never confirms", async () => {
    const group = await startGroup({ size: 3, env: { TENURE_DRAIN_TIMEOUT: "100ms" } });
    const journal = journalOf(group);
    const { holder } = await holderAndOther(group);
    const { status, stdout } = await runMain(["transfer"], addressOf(holder));
    expect([status, stdout]).toEqual([0, expect.stringContaining(`${holder.name} released the lock; `)]);
    const next = await group.untilAgreed(holder.name);
    const { token } = await next.leader();
    await journal.tenure(token);
  });

  it("moves leadership when it runs in another pod", async () => {
    const group = await startGroup({ size: 3 });
    const { holder, other } = await holderAndOther(group);
    const { status, stdout, stderr } = await runMain(["transfer"], addressOf(other));
    expect(status, stderr).toBe(0);
    const successor = await group.untilAgreed();
    expect(stdout).toBe(`${holder.name} released the lock; ${successor.name} holds it now\n`);
    expect(await holder.leader()).toMatchObject({ isLeader: false });
  });

  it("is rejected if no pod can take over, and the leader continues", async () => {
    const group = await startGroup({ size: 1 });
    const alone = await group.untilAgreed();
    const { token } = await alone.leader();
    for (const to of [[], ["--to", "app-0"], ["--to", "app-7"]]) {
      const { status, stderr } = await runMain(["transfer", ...to], addressOf(alone));
      expect(status).toBe(1);
      expect(stderr).toContain("tenure: unknown_target: ");
    }
    expect(await alone.leader()).toMatchObject({ isLeader: true, token });
  });

  it("picks another successor if the target fails during the drain", async () => {
    const group = await startGroup({ size: 3, env: LONG_DRAIN });
    // The journal polls like an application. Without a polling application, the drain would not wait.
    const journal = journalOf(group);
    const { holder, other } = await holderAndOther(group);
    const { token } = await holder.leader();
    const third = group.members.find((member) => member !== holder && member !== other);
    const command = runMain(["transfer", "--to", other.name], addressOf(holder));
    await holder.logged(({ event }) => event === "draining");
    await other.crash();
    await group.until("the loss to be noticed", async () => {
      const { status } = await holder.request("POST", "/transfer", { body: { to: "app-9" } });
      expect(status).toBe(409);
      const cluster = JSON.parse((await holder.request("GET", "/cluster")).text) as {
        members: { name: string; lastContactMs: number | null }[];
      };
      const contactMs = cluster.members.find(({ name }) => name === other.name)?.lastContactMs ?? 0;
      return contactMs > LEASE_MS ? true : null;
    });
    await confirm(journal, holder, token);
    expect((await command).stdout).toContain(`; ${third?.name} holds it now\n`);
    // The successor must have seen a release, which distinguishes a handover from an election.
    const seen = await third?.logged((line) => line.event === "tenureSeen" && line["holder"] === third.name);
    expect(seen).toMatchObject({ handover: true });
  });
});

describe("resign", () => {
  it("releases the lock without a drain", async () => {
    const group = await startGroup({ size: 3, env: LONG_DRAIN });
    const { holder, other } = await holderAndOther(group);
    const { status, stdout } = await runMain(["resign", "--to", other.name], addressOf(holder));
    expect(stdout).toBe(`${holder.name} released the lock; ${other.name} holds it now\n`);
    expect(status).toBe(0);
    expect((await group.untilAgreed()).name).toBe(other.name);
    expect(holder.log.some(({ event }) => event === "draining")).toBe(false);
  });

  it("is followed by a new tenure with a higher token in a single pod", async () => {
    const group = await startGroup({ size: 1 });
    const holder = await group.untilAgreed();
    const { token, index } = await holder.leader();
    expect((await runMain(["resign"], addressOf(holder))).status).toBe(0);
    const again = await (await group.untilAgreed()).leader();
    expectHigherToken(again.token, token);
    expect(again.index).toBeGreaterThan(index);
  });

  it("confirms a drain after SIGTERM, even though the sidecar then exits", async () => {
    const group = await startGroup({ size: 3, env: LONG_DRAIN });
    const { holder } = await holderAndOther(group);
    holder.kill("SIGTERM");
    await holder.logged(({ event }) => event === "draining");
    const { status, stdout } = await runMain(["resign"], addressOf(holder));
    expect([status, stdout]).toEqual([
      0,
      expect.stringMatching(new RegExp(`^${holder.name} released the lock; `, "u")),
    ]);
    expect(await holder.exited).toEqual({ code: 0, signal: null });
  });
});

describe("dist/main.js", () => {
  it("prints help and version", async () => {
    const help = await runMain(["help"]);
    expect(help).toMatchObject({ status: 0, stderr: "" });
    expect(await runMain(["--help"])).toEqual(help);
    for (const command of ["status", "dev", "inject"]) {
      const own = await runMain([command, "--help"]);
      expect(own.stdout).toContain(`tenure ${command} `);
      expect(await runMain(["help", command])).toEqual(own);
    }
    expect((await runMain(["--version"])).stdout).toMatch(/^tenure \d+\.\d+\.\d+(?:-\w+\.\d+)?\n$/u);
  });

  it("exits with 2 for an unknown command, and with 1 if no sidecar is reachable", async () => {
    expect(await runMain(["transfre"])).toMatchObject({ status: 2, stdout: "" });
    const env = { TENURE_HTTP_PORT: String(await reserveDeadPort()) };
    expect(await runMain(["status"], env)).toMatchObject({ status: 1, stdout: "" });
  });
});
