/** Tests mutual TLS between real sidecars: certificate validation, and rotation in a running group. */
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect, type TLSSocket } from "node:tls";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { PROTOCOL_REVISION } from "../../src/adapters/transport/revision.ts";
import { makePeerCertificate, type PeerCertificate } from "../../src/adapters/kubernetes/x509.ts";
import { issue, type IssuedCertificate, makeCa, type TestCa, writeTlsDir } from "../support/ca.ts";
import { type GroupSettings, type LocalGroup, SERVICE } from "../support/local-group.ts";
import { createGroup, runSidecar, startGroup } from "../support/process-test.ts";
import { rawListener, RawPeer } from "../support/raw-peer.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";
import { TenureGuard } from "./support/tenure-guard.ts";

const HOUR_MS = 3_600_000;

let ca: TestCa;
let otherCa: TestCa;

beforeAll(async () => {
  [ca, otherCa] = await Promise.all([makeCa(), makeCa("another CA")]);
});

function leafOf(name: string, from: TestCa = ca): Promise<IssuedCertificate> {
  return issue(from, { dnsNames: [`${name}.${SERVICE}`] });
}

interface Secured {
  readonly group: LocalGroup;
  tlsDir(name: string): string;
}

/** A group with a certificate for each name. */
async function securedGroup(settings: Omit<GroupSettings, "env" | "secure"> = { size: 3 }): Promise<Secured> {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const tlsDir = (name: string): string => join(directory.path, name);
  for (const name of ["app-0", "app-1", "app-2"]) await writeTlsDir(tlsDir(name), ca, await leafOf(name));
  const group = await startGroup({ ...settings, secure: true, env: (name) => ({ TENURE_TLS_DIR: tlsDir(name) }) });
  return { group, tlsDir };
}

async function guardOf(group: LocalGroup): Promise<TenureGuard> {
  const guard = await TenureGuard.of(group);
  onTestFinished(() => guard.stop());
  return guard;
}

function connected(from: Sidecar, to: Sidecar): Promise<number | null> {
  return from.metric(`tenure_peer_connected{peer="${to.name}"}`);
}

describe("a group with mutual TLS", () => {
  it("rejects and counts invalid certificates, and keeps its leader", async () => {
    const { group } = await securedGroup({ size: 3 });
    const guard = await guardOf(group);
    const { holder } = guard;
    const past = { notBefore: new Date(Date.now() - 2 * HOUR_MS), notAfter: new Date(Date.now() - HOUR_MS) };
    const dnsNames = [`app-1.${SERVICE}`];
    const intruders: readonly (readonly [string, IssuedCertificate | null])[] = [
      ["another CA", await leafOf("app-1", otherCa)],
      ["expired", await issue(ca, { dnsNames, ...past })],
      ["its names are missing", await issue(ca, { dnsNames: [], commonName: `app-1.${SERVICE}` })],
      ["DNS:web\\.example", await issue(ca, { dnsNames: ["web.example"] })],
      ["DNS:app-2\\.", await leafOf("app-2")],
      ["extended key usage", await issue(ca, { dnsNames, clientAuth: false })],
      ["none was presented", null],
    ];
    const before = await holder.faults("peer_certificate");
    for (const [why, certificate] of intruders) {
      const own = certificate === null ? {} : { cert: certificate.certPem, key: certificate.keyPem };
      const intruder = RawPeer.dialTls(holder.ports.peers, { ca: ca.certPem, ...own });
      intruder.send(helloAs("app-1", holder.name));
      const refusal = await intruder.next();
      assertSafety(() => expect(refusal?.["kind"], why).not.toBe("welcome"));
      expect(refusal).toMatchObject({ kind: "refusal", code: "peer_certificate" });
      expect(refusal?.["message"]).toMatch(new RegExp(why, "u"));
      await intruder.closed;
    }
    await group.until("all rejections to be counted", async () =>
      (await holder.faults("peer_certificate")) >= before + intruders.length ? true : null,
    );

    const plain = RawPeer.dial(holder.ports.peers).send(helloAs("app-1", holder.name));
    const reply = await plain.next();
    assertSafety(() => expect(reply?.["kind"], "plaintext").not.toBe("welcome"));
    await plain.closed;
    await group.until("the plaintext connection to be counted", async () =>
      (await holder.faults("peer_protocol")) > 0 ? true : null,
    );
    await guard.awaitPoll();
    expect(await guard.problems()).toStrictEqual([]);
  });

  it("rejects a member whose certificate is from another CA until the certificate is replaced", async () => {
    const { group, tlsDir } = await securedGroup({ size: 3 });
    const guard = await guardOf(group);
    const [rejected] = group.othersThan(guard.holder);
    if (rejected === undefined) throw new Error("expected three members");
    await rejected.crash();
    await writeTlsDir(tlsDir(rejected.name), ca, await leafOf(rejected.name, otherCa));
    const wrong = await group.startMember(rejected.name);
    for (const other of [guard.holder, wrong]) {
      await group.until(`${other.name} to count the rejection`, async () =>
        (await other.faults("peer_certificate")) > 0 ? true : null,
      );
    }
    const [connections, { reason }] = [await connected(guard.holder, wrong), await wrong.leader()];
    assertSafety(() => {
      expect(connections).not.toBe(1);
      expect(reason).not.toBe("follower");
    });
    expect(connections).toBe(0);
    expect((await guard.holder.leader()).isLeader).toBe(true);

    await writeTlsDir(tlsDir(rejected.name), ca, await leafOf(rejected.name));
    await group.until("the member to become a follower without a restart", async () =>
      (await wrong.leader()).reason === "follower" ? true : null,
    );
    expect(await guard.problems()).toStrictEqual([]);
  });

  it("reloads renewed certificates without losing the tenure", async () => {
    const { group, tlsDir } = await securedGroup({ size: 3 });
    const guard = await guardOf(group);
    const [follower] = group.othersThan(guard.holder);
    if (follower === undefined) throw new Error("expected three members");
    const renewed = new Map<string, IssuedCertificate>();
    for (const name of group.names) {
      const leaf = await leafOf(name);
      renewed.set(name, leaf);
      await writeTlsDir(tlsDir(name), ca, leaf);
    }
    for (const member of group.members) {
      await group.until(`${member.name} to present its new certificate`, async () =>
        (await presentedBy(member)) === derOf(renewed.get(member.name)) ? true : null,
      );
    }

    // Check the certificate that members present as clients, using a listener on the follower's port.
    await follower.crash();
    const shown = await certificateOfDialler(group, follower.name, renewed.get(follower.name));
    const senders = group.members.map(({ name }) => derOf(renewed.get(name)));
    expect(senders).toContain(shown);
    const back = await group.startMember(follower.name);
    await group.until("the member to become a follower", async () =>
      (await back.leader()).reason === "follower" ? true : null,
    );
    expect(await connected(guard.holder, back)).toBe(1);
    await guard.awaitPoll();
    expect(await guard.problems()).toStrictEqual([]);
  });

  it("locks out a stolen certificate through a CA rotation, without losing the tenure", async () => {
    const [old, fresh] = [await makePeerCertificate(SERVICE), await makePeerCertificate(SERVICE)];
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const tlsDir = (name: string): string => join(directory.path, name);
    const mount = (name: string, { certificate, key }: PeerCertificate, ...cas: readonly PeerCertificate[]) =>
      writeTlsDir(
        tlsDir(name),
        cas.map(({ ca: certPem }) => ({ certPem, keyPem: "" })),
        { certPem: certificate, keyPem: key },
      );
    for (const name of ["app-0", "app-1", "app-2"]) await mount(name, old, old);
    const group = await startGroup({
      size: 3,
      secure: true,
      env: (name) => ({ TENURE_TLS_DIR: tlsDir(name) }),
    });
    const guard = await guardOf(group);
    const isAdmitted = async (
      member: Sidecar,
      { ca: trusted, certificate, key }: PeerCertificate,
    ): Promise<boolean> => {
      const caller = RawPeer.dialTls(member.ports.peers, {
        rejectUnauthorized: false,
        ca: trusted,
        cert: certificate,
        key,
      });
      const response = await caller.send(helloAs("app-7", member.name)).next();
      caller.socket.destroy();
      return response?.["kind"] === "welcome";
    };
    // Update one pod before the others, because kubelets sync Secrets independently.
    const spread = async (write: (name: string) => Promise<void>, has: (member: Sidecar) => Promise<boolean>) => {
      for (const some of [[guard.holder], group.othersThan(guard.holder)]) {
        for (const { name } of some) await write(name);
        for (const member of some) {
          await group.until(`${member.name} to load its files`, async () => ((await has(member)) ? true : null));
        }
      }
    };
    expect(await isAdmitted(guard.holder, old)).toBe(true);
    const isAdmittedEarly = await isAdmitted(guard.holder, fresh);
    assertSafety(() => expect(isAdmittedEarly, "a certificate from a CA that is not trusted yet").toBe(false));
    await spread(
      (name) => mount(name, old, fresh, old),
      (member) => isAdmitted(member, fresh),
    );
    const shown = derOf({ certPem: fresh.certificate, keyPem: "" });
    await spread(
      (name) => mount(name, fresh, fresh, old),
      async (member) => (await presentedBy(member)) === shown,
    );
    await spread(
      (name) => mount(name, fresh, fresh),
      async (member) => !(await isAdmitted(member, old)),
    );
    await guard.awaitPoll();
    expect(await guard.problems()).toStrictEqual([]);
  });

  /** Returns the leaf certificate that the member presents as a server, in base64. */
  function presentedBy(member: Sidecar): Promise<string | null> {
    return new Promise((resolve) => {
      const socket = connect({ host: "127.0.0.1", port: member.ports.peers, rejectUnauthorized: false });
      socket.once("secureConnect", () => {
        resolve(socket.getPeerX509Certificate()?.raw.toString("base64") ?? null);
        socket.destroy();
      });
      socket.on("error", () => undefined);
      socket.once("close", () => resolve(null));
    });
  }

  async function certificateOfDialler(group: LocalGroup, name: string, leaf?: IssuedCertificate): Promise<string> {
    const tls = { cert: leaf?.certPem, key: leaf?.keyPem, ca: ca.certPem, requestCert: true };
    // Listen on the follower's port, which the follower reuses when it restarts.
    const listener = await rawListener(tls, group.member(name).ports.peers, "127.0.0.1");
    const { socket } = await listener.next();
    const certificate = (socket as TLSSocket).getPeerX509Certificate()?.raw.toString("base64") ?? "none";
    await listener.close();
    return certificate;
  }
});

describe("an unusable private key", () => {
  it.for([
    { what: "missing", spoil: (path: string) => rm(path) },
    { what: "a directory", spoil: async (path: string) => rm(path).then(() => mkdir(path)) },
    { what: "not in PEM format", spoil: (path: string) => writeFile(path, "not PEM") },
    {
      what: "from another certificate",
      spoil: async (path: string) => writeFile(path, (await leafOf("app-0")).keyPem),
    },
  ])("causes tls_unusable and exit status 1 if it is $what", async ({ spoil }) => {
    const group = await createGroup({ size: 1, secure: true });
    const tls = join(group.directory, "tls");
    await writeTlsDir(tls, ca, await leafOf("app-0"));
    await spoil(join(tls, "tls.key"));
    const sidecar = runSidecar({ ...group.environment("app-0"), TENURE_TLS_DIR: tls });
    expect(await sidecar.exited).toStrictEqual({ code: 1, signal: null });
    expect(sidecar.log.at(-1)).toMatchObject({ event: "fatal", code: "tls_unusable" });
    expect(sidecar.log.at(-1)?.["message"]).toContain(join(tls, "tls.key"));
  });
});

function helloAs(name: string, to: string): Readonly<Record<string, unknown>> {
  const from = { id: "0123456789abcdef0123456789abcdef", name, address: "127.0.0.1:1" };
  const version = `0 r${PROTOCOL_REVISION}`;
  return { kind: "hello", magic: "tenure", protocol: 4, version, group: "app-peers", groupId: null, from, to };
}

function derOf(certificate: IssuedCertificate | undefined): string {
  const body = certificate?.certPem.replaceAll(/-----[A-Z ]+-----|\s/gu, "");
  if (body === undefined) throw new Error("the certificate is missing");
  return body;
}
