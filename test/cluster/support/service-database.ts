/** The database and the mail server of service-programs.mjs. It runs in the test's process, which no event disrupts. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

export type TaskName = "report" | "migration";

interface Source {
  readonly pod: string;
  readonly release: number;
}

/** A run of the report or a migration. Its times are those of its first and its latest row, on the wall clock. */
export interface Task extends Source {
  readonly task: TaskName;
  /** Null for a migration. */
  readonly dueAt: number | null;
  readonly fromMs: number;
  untilMs: number;
  /** While this is true, the task keeps writing rows. */
  isBusy: boolean;
  isFinished: boolean;
}

/** Each statement reads only its own fields. */
interface Fields extends Source, Pick<Task, "task" | "dueAt"> {
  readonly table: string;
  readonly orders: readonly number[];
  readonly id: number;
  readonly password: string;
}

export class ServiceDatabase {
  readonly tables = new Set(["orders"]);
  readonly orders: { text: string; isMailed: boolean }[] = [];
  readonly mails: (Source & { readonly order: number })[] = [];
  readonly crashes: Source[] = [];
  readonly tasks: Task[] = [];
  /** A task with one of these names is busy when it begins. */
  readonly slow = new Set<TaskName>();
  /** A task with one of these passwords cannot begin. */
  readonly revoked = new Set<string>();

  readonly #server = createServer((request, response) => {
    this.#respond(request).then(
      (result) => response.end(JSON.stringify(result ?? null)),
      () => response.destroy(),
    );
  });

  /** Returns the database's URL. */
  async listen(host: string): Promise<string> {
    await once(this.#server.listen(0, host), "listening");
    return `http://${host}:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
  }

  /** Adds an order that no worker can parse, and returns the function that repairs it. */
  addBadOrder(): () => void {
    const id = this.orders.length;
    const order = { text: "{", isMailed: false };
    this.orders.push(order);
    return () => {
      order.text = JSON.stringify({ id });
    };
  }

  /** The tasks that began before an earlier one of the same name had written its last row. */
  overlapping(tasks: readonly Task[] = this.tasks): readonly Task[] {
    return tasks.filter(({ task, fromMs }, index) =>
      tasks.slice(0, index).some((earlier) => earlier.task === task && fromMs < earlier.untilMs),
    );
  }

  async #respond(request: IncomingMessage): Promise<unknown> {
    const { pod, release, task, dueAt, table, orders, id, password } = (await json(request)) as Fields;
    const nowMs = Date.now();

    switch (request.url ?? "") {
      case "/order":
        return this.orders.push({ text: JSON.stringify({ id: this.orders.length }), isMailed: false });
      case "/unmailed":
        return this.tables.has(table) ? this.orders.filter(({ isMailed }) => !isMailed) : null;
      case "/mail":
        for (const order of orders) {
          this.mails.push({ pod, release, order });
          Object.assign(this.orders[order] ?? {}, { isMailed: true });
        }
        return null;
      case "/crash":
        return this.crashes.push({ pod, release });
      case "/begin": {
        if (this.revoked.has(password)) throw new Error("the password was revoked");
        const progress = { fromMs: nowMs, untilMs: nowMs, isBusy: this.slow.has(task), isFinished: false };
        return this.tasks.push({ pod, release, task, dueAt, ...progress }) - 1;
      }
      default: {
        const current = this.tasks[id];
        if (current === undefined) throw new Error(`there is no task ${id}`);
        current.untilMs = nowMs;
        current.isFinished = request.url === "/finish";
        return current.isBusy;
      }
    }
  }
}
