/**
 * Runs examples/python/orders.py in two replicas against PostgreSQL. Customers add items to an order through both
 * replicas at once, and then pay for it several times at once. Every order must be charged once, for all of its items.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFailed, onTestFinished, type TestContext } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { startGroup } from "../support/process-test.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { Singleton } from "../support/singletons.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { DATABASE_PACKAGES } from "./support/python-packages.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const EXAMPLES = join(ROOT, "examples", "python");
const PYTHONPATH = [EXAMPLES, join(ROOT, "clients", "python", "src"), join(import.meta.dirname, "support")].join(":");
const CUSTOMERS = 3;
/** Each replica receives one item of each price for every order. */
const PRICES = [1, 10, 100];
const ORDER_TOTAL = 2 * PRICES.reduce((sum, price) => sum + price);

class Shop {
  readonly group: LocalGroup;
  readonly replicas: readonly Singleton[];
  readonly #postgres: Postgres;
  /** The orders for which every request was acknowledged. */
  readonly #completed: number[] = [];
  #customers: Promise<unknown> = Promise.resolve();
  #error: unknown = null;
  #lastOrder = 0;
  #isOpen = true;

  private constructor(group: LocalGroup, postgres: Postgres, module: string) {
    this.group = group;
    this.#postgres = postgres;
    const command = [
      pythonWith(DATABASE_PACKAGES),
      "-B",
      "-m",
      "uvicorn",
      "--port=0",
      "--no-access-log",
      `${module}:app`,
    ];
    const env = { PYTHONPATH, DATABASE: postgres.connectionString };
    this.replicas = group.members.map(({ ports }) => new Singleton(command, `http://127.0.0.1:${ports.api}`, env));
    onTestFinished(async () => {
      this.#isOpen = false;
      for (const replica of this.replicas) replica.kill("SIGKILL");
      await this.#customers;
    });
    onTestFailed(() => console.error(this.replicas.map(({ output }) => output).join("\n---\n")));
  }

  /** Starts a database, the replicas and the customers. */
  static async open({ skip }: TestContext, module: string): Promise<Shop> {
    const missing = missingPostgres() ?? missingProgram(["python3"]) ?? (await installPython(DATABASE_PACKAGES));
    if (missing !== null) return skip(missing);
    const postgres = await Postgres.start();
    onTestFinished(() => postgres.stop());
    await postgres.query(readFileSync(join(EXAMPLES, "orders.sql"), "utf8"));
    // A restarted sidecar must reuse the port of its lock API.
    const apiPorts = new Map<string, number>();
    const env = (name: string): Record<string, string> => ({
      TENURE_HTTP_PORT: String(apiPorts.get(name) ?? 0),
      TENURE_APPLICATION_TIMEOUT: "20s",
    });
    const group = await startGroup({ size: 2, env });
    for (const { name, ports } of group.members) apiPorts.set(name, ports.api);
    const shop = new Shop(group, postgres, module);
    const urls = await waitFor(() => shop.replicas.map(urlOf));
    const customers = Array.from({ length: CUSTOMERS }, () => shop.#placeOrders(urls));
    shop.#customers = Promise.all(customers).catch((error: unknown) => (shop.#error = error));
    return shop;
  }

  /** Waits for an order that has not been started yet. */
  async untilNextOrder(): Promise<void> {
    const last = this.#lastOrder;
    const isDone = (): boolean => this.#error !== null || this.#completed.some((order) => order > last);
    await waitFor(() => expect(isDone(), "a new order is completed").toBe(true), WAIT_TIMEOUT_MS, 10);
    expect(this.#error).toBeNull();
  }

  /** Lets the customers complete their current orders. */
  async close(): Promise<void> {
    this.#isOpen = false;
    await this.#customers;
    expect(this.#error).toBeNull();
  }

  async violations(): Promise<readonly string[]> {
    const completed = [...this.#completed];
    const rows = (await this.#postgres.query("SELECT order_id, amount FROM charges")).split("\n");
    const charges = rows.map((row) => row.split("|").map(Number));
    return completed.flatMap((order) => {
      const amounts = charges.flatMap(([id, amount]) => (id === order ? [amount] : []));
      const wrong = amounts.filter((amount) => amount !== ORDER_TOTAL);
      return [
        ...(amounts.length === 1 ? [] : [`order ${order} was charged ${amounts.length} times`]),
        ...wrong.map((amount) => `order ${order} has a total of ${amount} instead of ${ORDER_TOTAL}`),
      ];
    });
  }

  async #placeOrders(urls: readonly string[]): Promise<void> {
    while (this.#isOpen) {
      const order = ++this.#lastOrder;
      const items = urls.flatMap((url) => PRICES.map((price) => `${url}/orders/${order}/items?price=${price}`));
      await Promise.all(items.map(post));
      await Promise.all([...urls, ...urls].map((url) => post(`${url}/orders/${order}/payment`)));
      this.#completed.push(order);
    }
  }
}

function urlOf({ output }: Singleton): string {
  return /running on (\S+)/u.exec(output)?.[1] ?? expect.fail("the replica is not listening");
}

/** Retries after status 503, which promises that nothing was changed. */
async function post(url: string): Promise<void> {
  const response = await fetch(url, { method: "POST" });
  const text = await response.text();
  if (response.status === 503) return post(url);
  if (response.status !== 204) throw new Error(`${url} responded with status ${response.status}: ${text}`);
}

it("loses no update and charges once while sidecars are killed", async (context) => {
  const shop = await Shop.open(context, "orders");
  const { group } = shop;
  checkSafetyAtEnd(() => shop.violations());
  await shop.untilNextOrder();
  for (const role of ["follower", "leader", "both"]) {
    const leader = await group.untilFormed();
    const victims = group.members.filter((member) => role === "both" || (member === leader) === (role === "leader"));
    await Promise.all(victims.map((victim) => victim.crash()));
    await Promise.all(victims.map(({ name }) => group.startMember(name)));
    await shop.untilNextOrder();
  }
  await shop.close();
});

it("loses updates and charges twice without the lock", async (context) => {
  const shop = await Shop.open(context, "orders_without_lock");
  await waitFor(async () => {
    const violations = (await shop.violations()).join("\n");
    expect(violations).toMatch(/was charged [2-4] times/u);
    expect(violations).toMatch(/has a total of/u);
  });
  await shop.close();
});
