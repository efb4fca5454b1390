/** A real sidecar and tenure-run in a pod with the label tenure/eligible. */
import { writeFileSync } from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import { SERVICE_ACCOUNT_DIRECTORY } from "../../src/adapters/kubernetes/pod-files.ts";
import { writeEligibleLabel } from "../support/label-volume.ts";
import { LocalGroup } from "../support/local-group.ts";
import { serviceAccountEnv } from "../support/service-account.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";

const PROGRAM = ["sh", "-c", "trap 'echo stopped; exit' TERM; echo started; while :; do sleep 0.1; done"];

describe.skipIf(NEEDS !== "")(`the label tenure/eligible${NEEDS}`, () => {
  it("holds back the program from the start and across a restart, and then starts and stops it", async () => {
    const group: LocalGroup = await LocalGroup.create({ size: 1, env: () => serviceAccountEnv(group.directory) });
    onTestFinished(() => group.stop());
    const setLabel = (value: string): void => writeEligibleLabel(group.directory + SERVICE_ACCOUNT_DIRECTORY, value);
    const excluded = { eligible: false, excludedBy: "tenure/eligible=False" };
    setLabel("False");

    const first = await group.startMember("app-0");
    await waitFor(async () => expect((await first.ops("/readyz")).status).toBe(200));
    await first.crash();
    const sidecar = await group.startMember("app-0");
    const singleton = startTenureRun(urlOf(sidecar), PROGRAM);
    const response = await sidecar.request("PUT", "/eligibility", { body: { eligible: true } });
    expect(JSON.parse(response.text)).toEqual(excluded);
    await waitFor(async () => expect((await sidecar.cluster()).wait?.reason).toContain("is not eligible"));
    expect(await sidecar.leader()).toMatchObject({ reason: "ineligible", excludedBy: excluded.excludedBy });
    expect(await sidecar.metric("tenure_excluded_by_label")).toBe(1);
    assertSafety(() => {
      expect([...first.log, ...sidecar.log].filter(({ event }) => event === "holding")).toEqual([]);
      expect(singleton.output).not.toContain("started\n");
    });

    setLabel("");
    await waitForOutput(singleton, "started\n");
    expect(await sidecar.leader()).not.toHaveProperty("excludedBy");
    setLabel("false");
    await waitForOutput(singleton, "stopped\n");
  });

  it("lets a job stand by for the promotion, and finish after the pod has lost it", async () => {
    const group: LocalGroup = await LocalGroup.create({ size: 1, env: () => serviceAccountEnv(group.directory) });
    onTestFinished(() => group.stop());
    const setPromoted = (value: string): void =>
      writeEligibleLabel(group.directory + SERVICE_ACCOUNT_DIRECTORY, "when-promoted", value);
    setPromoted("false");
    const url = urlOf(await group.startMember("app-0"));

    const endFile = `${group.directory}/end`;
    const script = `echo started; until [ -e '${endFile}' ]; do sleep 0.1; done`;
    const job = startTenureRun(url, [
      "--lock",
      "report",
      "--try",
      "--attempts",
      "1",
      "--period",
      "24h",
      "sh",
      "-c",
      script,
    ]);
    const worker = startTenureRun(url, ["--lock", "consumer", ...PROGRAM]);
    await waitForOutput(job, "standing by");
    assertSafety(() => expect(job.output + worker.output).not.toContain("started\n"));

    setPromoted("true");
    for (const each of [job, worker]) await waitForOutput(each, "started\n");
    setPromoted("");
    await waitForOutput(worker, "stopped\n");
    writeFileSync(endFile, "");
    expect(await job.exited).toBe(0);
    expect(job.output).not.toContain("warning");
  });
});
