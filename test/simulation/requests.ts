/** What the application and operators order a node to do through its API. */
import { TenureError } from "../../src/base/errors.ts";
import type { Life } from "./node-process.ts";
import type { Machine } from "./machine.ts";
import type { Surroundings } from "./environment.ts";
import { isLookedFor, Violation } from "./violation.ts";

const EXPECTED: ReadonlySet<string> = new Set(["not_holder", "unknown_target"]);

export class Requests {
  readonly #machine: Machine;
  readonly #around: Surroundings;
  #isOut = false;

  constructor(machine: Machine, around: Surroundings) {
    this.#machine = machine;
    this.#around = around;
  }

  /** The node has answered that it is out of the running. */
  get isOut(): boolean {
    return this.#isOut;
  }

  nodeStarted(): void {
    this.#isOut = false;
  }

  /** `POST /resign`: the application has stopped; or it comes late with a word about an earlier tenure. */
  resign(to: string | null): void {
    const { application } = this.#machine;
    if (application.ended) return;
    this.#order(({ application: api }) => {
      const { chance } = this.#around;
      const { token, earlierToken } = application;
      const isLate = earlierToken !== null && chance.happens(0.1);
      if (application.name !== null && token === null) return Promise.resolve();
      if (!isLate) application.stop();
      const isNamed = application.name !== null || chance.happens(0.5);
      return api.resign(to, isLate ? earlierToken : isNamed ? token : null);
    });
  }

  /** `POST /transfer`: a person moves the lock; the application finishes its work. */
  transfer(to: string | null): void {
    this.#order(({ application }) => application.transfer(to));
  }

  /** `PUT /eligibility`. */
  setEligible(eligible: boolean): void {
    this.#order(async (life) => {
      this.#isOut = false;
      await life.application.setEligible(eligible);
      if (life === this.#machine.life) this.#isOut = !life.application.eligible();
    });
  }

  #order(carryOut: (life: Life) => Promise<void>): void {
    const { life } = this.#machine;
    if (life === null) return;
    this.#machine.whenAwake(life, () => {
      carryOut(life).catch((error: unknown) => this.#refused(life, error));
    });
  }

  #refused(life: Life, error: unknown): void {
    if (life !== this.#machine.life || (error instanceof TenureError && EXPECTED.has(error.code))) return;
    const { position } = this.#machine;
    if (isLookedFor("refusal"))
      this.#around.broken(new Violation("refusal", `n${position}: ${String(error)}`, { cause: error }));
  }
}
