/** The openssl commands in docs/install/certificates.md produce certificates that a real group accepts. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { startGroup } from "../support/process-test.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const PAGE = join(import.meta.dirname, "..", "..", "docs", "install", "certificates.md");

describe("certificates created with openssl", () => {
  it("are accepted by peers when created as the guide describes", async (context) => {
    context.skip(missingProgram(["openssl"]) !== null, "needs openssl");
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const [, commands = ""] = /<!-- run: certificates -->\n```sh\n([^]*?)```/u.exec(readFileSync(PAGE, "utf8")) ?? [];
    // A reader enters the name of their own Service.
    const script = commands.replace("service=shop-tenure-peers.", "service=app-peers.");
    const made = spawnSync("sh", ["-euc", script], { cwd: directory.path, encoding: "utf8" });
    expect(commands).toContain("openssl");
    expect(made.status, made.stderr).toBe(0);

    const group = await startGroup({ size: 3, secure: true, env: { TENURE_TLS_DIR: directory.path } });
    const holder = await group.untilAgreed();
    expect((await holder.leader()).token).toBeGreaterThan(0);
    expect(await holder.faults("peer_certificate")).toBe(0);
  });
});
