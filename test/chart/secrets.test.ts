/** The volumes from which tenure-run learns that a job's Secret has changed, in both routes that add them. */
import { describe, expect, it, onTestFinished } from "vitest";
import { at, needs } from "../support/chart/helm.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { type Application, deploy } from "./support/routes.ts";
import { HOURLY, RUN } from "./support/short-form.ts";

const COMMAND = [...HOURLY, "--max-hold=5m", "--", "/app/job"];
const HIDDEN = { optional: true, defaultMode: 0 };

const job = (name: string, fields: object): object => ({ name, image: "app", command: COMMAND, ...fields });
const whole = (name: string): object => ({ secretRef: { name } });
const named = (name: string, key: string, variable = key): object => ({
  name: variable,
  valueFrom: { secretKeyRef: { name, key } },
});
const items = (...keys: readonly string[]): readonly object[] => keys.map((key) => ({ key, path: key }));
const listAt = (object: unknown, ...path: readonly string[]): readonly unknown[] =>
  (at(object, ...path) ?? []) as unknown[];

describe.each(["tenure.addSidecar", "tenure inject"] as const)("the Secrets of a job, with %s", (route) => {
  needs("helm");

  /** For each container, the values of TENURE_SECRETS, and the source of each mount in that folder. */
  async function watchedIn(pod: object, more: Application = {}): Promise<readonly unknown[]> {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const deployed = await deploy(route, { pod, ...more }, { directory: directory.path, namespace: "default" });
    const volumes = listAt(deployed.pod, "spec", "volumes");
    expect(new Set(volumes.map((each) => at(each, "name"))).size).toBe(volumes.length);

    return listAt(deployed.pod, "spec", "containers").map((container) => {
      const variables = listAt(container, "env").filter((each) => at(each, "name") === "TENURE_SECRETS");
      const mounts = listAt(container, "volumeMounts").flatMap((mount) => {
        const [, path] = String(at(mount, "mountPath")).split("/opt/tenure-secrets/");
        const volume = volumes.find((each) => at(each, "name") === at(mount, "name"));
        return path === undefined ? [] : [[path, at(volume, "secret")]];
      });
      return [...variables.map((each) => at(each, "value")), ...mounts];
    });
  }

  it("each have one volume with only the job's own keys, unless the job opts out", async () => {
    const containers = [
      job("report", {
        envFrom: [whole("shop"), { ...whole("shop"), prefix: "OLD_" }, whole("db"), { configMapRef: { name: "map" } }],
        env: [named("mail", "user"), named("db", "url"), named("mail", "password"), named("mail", "user", "SENDER")],
      }),
      job("cleanup", { env: [named("mail", "token")] }),
      job("plain", { env: [{ name: "TZ", value: "UTC" }] }),
      job("chosen", { envFrom: [whole("shop")], env: [{ name: "TENURE_SECRETS", value: "" }] }),
    ];
    const initContainers = [{ name: "setup", image: "app", envFrom: [whole("setup")] }];

    expect(await watchedIn({ containers, initContainers }, { isInjectedTwice: true })).toEqual([
      [
        "/opt/tenure-secrets",
        ["named/db", { secretName: "db", ...HIDDEN }],
        ["named/mail", { secretName: "mail", items: items("user", "password"), ...HIDDEN }],
        ["whole/shop", { secretName: "shop", ...HIDDEN }],
      ],
      ["/opt/tenure-secrets", ["named/mail", { secretName: "mail", items: items("token"), ...HIDDEN }]],
      [],
      [""],
    ]);
  });

  it.each([
    ["a web server", ["/app/web"]],
    ["a worker", [RUN, "--", "/app/worker"]],
  ])("are not watched beside %s, which a restart would make unready", async (_, command) => {
    const envFrom = [whole("shop")];
    const containers = [job("report", { envFrom }), job("other", { envFrom, command })];
    const podLabels = { "tenure/verify-rollouts": "false" };
    expect(await watchedIn({ containers, terminationGracePeriodSeconds: 400 }, { podLabels })).toEqual([[], []]);
  });
});
