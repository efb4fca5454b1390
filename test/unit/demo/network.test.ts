/** Tests partitioning and healing of the demo's network with real sockets. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ProxyNetwork } from "../../../demo/network.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";

describe("Links", () => {
  let links: ProxyNetwork;
  let temporary: TemporaryDirectory;
  let server: Server;
  let port: number;
  const sockets: Socket[] = [];

  beforeEach(async () => {
    temporary = await createTemporaryDirectory();
    links = await ProxyNetwork.create(["a", "b", "c"], temporary.path);
    server = createServer({ allowHalfOpen: true }, (socket) => {
      sockets.push(socket);
      socket.on("error", () => undefined);
      // Echo all data, and the end of the stream.
      socket.pipe(socket);
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    port = typeof address === "object" && address !== null ? address.port : 0;
  });

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    server.close();
    links.close();
    await temporary.remove();
  });

  /** The proxy port that `from` uses to reach `to`, or null if there is no route. */
  function portFor(from: string, to: string): number | null {
    // As in the demo, the target's port differs from the other members' ports.
    for (const name of ["a", "b", "c"]) links.setPeerPort(name, name === to ? port : 1);
    const file = links.environment(from)["CABLES"] ?? "";
    const routes = JSON.parse(readFileSync(file, "utf8")) as Readonly<Record<string, number>>;
    return routes[`127.0.0.1:${port}`] ?? null;
  }

  /** Opens a connection from one member to the server at the other. */
  function dial(from: string, to: string): Socket {
    const socket = connect({ host: "127.0.0.1", port: portFor(from, to) ?? 0, allowHalfOpen: true });
    socket.setEncoding("utf8").on("error", () => undefined);
    sockets.push(socket);
    return socket;
  }

  async function echoes(socket: Socket): Promise<boolean> {
    return new Promise((resolve) => {
      socket.once("close", () => resolve(false));
      socket.once("data", (text) => resolve(String(text) === "hello"));
      socket.write("hello");
    });
  }

  it("uses a separate proxy for each ordered pair of different members", () => {
    expect(portFor("a", "a")).toBeNull();
    const ports = ["a b", "b a", "a c", "c a", "b c", "c b"].map((pair) => {
      const [from = "", to = ""] = pair.split(" ");
      return portFor(from, to);
    });
    expect(new Set([...ports, port]).size).toBe(7);
  });

  it("routes a process through its proxies and blocks all other destinations", async () => {
    links.setPeerPort("b", port);
    const program = `
      const { connect } = await import("node:net");
      for (const port of [${port}, ${port} + 1]) {
        const socket = connect(port, "127.0.0.1", () => console.log(socket.remotePort) ?? socket.destroy());
        socket.on("error", ({ port }) => console.log("refused", port));
        await new Promise((resolve) => socket.on("close", resolve));
      }`;
    const env = { PATH: process.env["PATH"], ...links.environment("a") };
    const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { env });
    expect(stdout).toBe(`${portFor("a", "b")}\nrefused 1\n`);
  });

  it("forwards data and half-closes in both directions", async () => {
    const socket = dial("a", "b");
    expect(await echoes(socket)).toBe(true);
    socket.end("bye");
    let rest = "";
    for await (const text of socket) rest += String(text);
    expect(rest).toBe("bye");
  });

  it.each([
    ["outbound", "a", "b"],
    ["inbound", "c", "a"],
  ])("closes and refuses %s connections of an isolated member", async (_direction, from, to) => {
    const before = dial(from, to);
    expect(await echoes(before)).toBe(true);
    const closed = new Promise<void>((resolve) => void before.once("close", () => resolve()));
    links.isolate("a");
    await closed;
    expect(links.isIsolated("a")).toBe(true);
    expect(await echoes(dial(from, to))).toBe(false);
    links.heal("a");
    expect(await echoes(dial(from, to))).toBe(true);
  });

  it("keeps other links open, and restores a link only when both ends are healed", async () => {
    const others = dial("b", "c");
    links.isolate("a");
    expect(await echoes(others)).toBe(true);
    links.isolate("b");
    links.heal("a");
    expect(await echoes(dial("a", "b"))).toBe(false);
    expect(await echoes(dial("a", "c"))).toBe(true);
  });
});
