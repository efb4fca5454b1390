/**
 * Checks examples/compose without a container engine: Compose validates the file, and the services run as ordinary
 * processes with the file's environment, state volume and network layout. The images are neither built nor pulled.
 */
import { execFile, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { missingProgram } from "../support/example-worker.ts";
import { MAIN } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";

interface Service {
  readonly command?: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly volumes: readonly string[];
  readonly network_mode?: string;
}

const ROOT = join(import.meta.dirname, "..", "..");
const FILE = join(ROOT, "examples", "compose", "compose.yaml");
const { services, volumes } = parse(readFileSync(FILE, "utf8"), { merge: true }) as {
  readonly services: Readonly<Record<string, Service>>;
  readonly volumes: { readonly state: { readonly driver_opts: Readonly<Record<string, string>> } };
};
const [, UID = "", GID = ""] = /^USER (\d+):(\d+)$/mu.exec(readFileSync(join(ROOT, "Dockerfile"), "utf8")) ?? [];
const NAMESPACES = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];

/** A service with its own network gets a namespace on the bridge, and runs the sidecar as the image's user. */
function startService([name, service]: readonly [string, Service], position: number): string {
  const mounts = service.volumes.map((volume) => volume.split(":"));
  const toHostPaths = (text: string): string =>
    mounts.reduce(
      (result, [source = "", target = ""]) =>
        result.replace(target, source === "state" ? "/run/state" : resolve(dirname(FILE), source)),
      text,
    );
  const variables = Object.entries(service.environment).map(([key, value]) => `${key}='${toHostPaths(value)}'`);
  const start = (network: string, command: string): string =>
    `ip netns exec ${network} env ${variables.join(" ")} ${command} >${name}.log 2>&1 & echo $! >${name}.pid`;
  if (service.network_mode !== undefined) {
    const command = (service.command ?? []).map((word) => `'${toHostPaths(word)}'`).join(" ");
    return start(service.network_mode.replace("service:", ""), command);
  }
  return `ip netns add ${name}
    ip link add veth${position} master br0 up type veth peer name eth0 netns ${name}
    ip -n ${name} address add 172.18.0.${position + 2}/24 dev eth0
    ip -n ${name} link set eth0 up
    ip -n ${name} link set lo up
    ${start(name, `setpriv --reuid=${UID} --regid=${GID} --clear-groups /run/node /run/dist/main.js`)}`;
}

it("Compose accepts the example", (context) => {
  const skipReason = toolSkipReason("docker-compose");
  context.skip(skipReason !== null, skipReason ?? "");
  const { status, stdout, stderr } = spawnSync(pathOf("docker-compose"), ["--file", FILE, "config"], {
    encoding: "utf8",
  });
  expect([status, stderr]).toEqual([0, ""]);
  expect(stdout).toContain("network_mode: service:tenure-1");
});

it("the example's layout elects one application, and the other takes over after a crash", async (context) => {
  const missing = missingProgram(["ip", "curl", "python3", "setpriv"]);
  context.skip(missing !== null, `needs ${missing}`);
  context.skip(spawnSync("unshare", [...NAMESPACES, "true"]).status !== 0, "needs root to create namespaces");
  const bridge = ["ip", "link", "add", "br0", "up", "type", "bridge"];
  context.skip(spawnSync("unshare", ["--net", ...bridge]).status !== 0, "needs a kernel with bridges");
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const { type, device, o: options } = volumes.state.driver_opts;
  // The clone may be in a directory that the image's user cannot enter, so the program is mounted under /run.
  const script = `set -e
    mount -t tmpfs tmpfs /run && mkdir /run/state /run/dist && touch /run/node
    mount --bind "$NODE" /run/node && mount --bind "$DIST" /run/dist
    mount -t ${type} -o ${options} ${device} /run/state
    ${bridge.join(" ")}
    ${Object.entries(services).map(startService).join("\n")}
    get() { ip netns exec "tenure-$1" curl -s "http://127.0.0.1:4040/$2"; }
    voters() { get "$1" cluster | grep -o '"voter":true' | wc -l; }
    until [ "$(voters 0)$(voters 1)" = 22 ] && grep -q acquired app-0.log app-1.log; do sleep 0.2; done
    until get 0 cluster | grep -q '"holder":"app-'; do sleep 0.2; done
    leader=$(get 0 cluster | sed 's/.*"holder":"app-\\(.\\)".*/\\1/')
    until tail -n 1 "app-$leader.log" | grep acquired; do sleep 0.2; done
    kill -9 "$(cat "tenure-$leader.pid")"
    until tail -n 1 "app-$((1 - leader)).log" | grep acquired; do sleep 0.2; done
    until get $((1 - leader)) cluster | grep -o '"isLeader":true[^}]*"token":[0-9]*'; do sleep 0.2; done
    grep -q "lost leadership" "app-$leader.log"`;
  const { stdout } = await promisify(execFile)("unshare", [...NAMESPACES, "sh", "-c", script], {
    cwd: directory.path,
    env: { PATH: process.env["PATH"], NODE: process.execPath, DIST: dirname(MAIN), PYTHONDONTWRITEBYTECODE: "1" },
    timeout: WAIT_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  const [first = Infinity, second = 0] = [...stdout.matchAll(/token (\d+)/gu)].map(([, token]) => Number(token));
  // An application's log can lag behind, so only the surviving sidecar's token is certainly the later one.
  const current = Number(/"token":(\d+)/u.exec(stdout)?.[1]);
  assertSafety(() => expect(current).toBeGreaterThan(first));
  expect(second).toBeGreaterThan(first);
});
