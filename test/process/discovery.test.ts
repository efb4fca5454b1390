/** Tests a failing or malicious DNS server. It may delay a pod, but can never create or change a group. */
import { type AddressInfo, createServer } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { SERVICE } from "../support/local-group.ts";
import { createGroup, startGroup } from "../support/process-test.ts";

describe("a DNS server", () => {
  it.for(["empty", "servfail", "silent", "garbage", "poisoned", "truncated"] as const)(
    "in mode %s does not prevent three pods from forming one group",
    async (mode) => {
      const group = await createGroup({ size: 3 });
      group.dns.setMode(mode);
      await group.form();
      const clusters = await Promise.all(group.members.map((member) => member.cluster()));
      expect(new Set(clusters.map(({ groupId }) => groupId)).size).toBe(1);
    },
  );

  it("that stops responding does not disrupt a group or the restart of a member", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    group.dns.setMode("silent");
    const [follower] = group.othersThan(holder);
    if (follower === undefined) throw new Error("expected three members");
    await follower.crash();
    const back = await group.startMember(follower.name);
    await group.until("the member to become a follower", async () =>
      (await back.leader()).reason === "follower" ? true : null,
    );
    expect(await holder.leader()).toMatchObject({ isLeader: true, token });
  });

  it("that returns a foreign server and a closed port does not prevent the group from forming", async () => {
    const group = await createGroup({ size: 3 });
    const foreign = createServer((socket) => {
      socket.on("error", () => undefined);
      // Send a large response immediately. The sidecar must stop reading after the first four bytes.
      socket.write(Buffer.alloc(1_048_576, "HTTP/1.1 200 OK\r\n\r\n"));
    });
    await new Promise<void>((resolve) => foreign.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void foreign.close());
    const { port } = foreign.address() as AddressInfo;
    const name = `_peer._tcp.${SERVICE}`;
    // The server listens on one address, so its port is closed on the other.
    group.dns.set(
      Object.entries({ "foreign.test": "127.0.0.1", "closed.test": "127.0.0.2" }).flatMap(([target, address]) => [
        { type: "SRV" as const, name, data: { target, port } },
        { type: "A" as const, name: target, data: address },
      ]),
    );
    const first = await group.startMember("app-0");
    await group.untilAgreed();
    await first.logged(({ event, where }) => event === "fault" && where === `127.0.0.1:${port}`);
    await group.startMember("app-1");
    await group.startMember("app-2");
    await group.untilFormed();
  });
});
