/** The tests that every recipe of docs/guides/fencing-recipes.md passes against its real store. */
import { expect, it } from "vitest";
import { assertSafety, expectNoViolation } from "./violation.ts";

/** This token and the next three are equal when rounded to 14 digits. */
export const TOKEN = 251_301_442_093_051;

/** One fenced value, which is initially empty. */
export interface Recipe {
  /** Returns the value, or null if the token is stale. */
  readonly claim: (token: number) => Promise<string | null>;
  readonly write: (token: number, value: string) => Promise<boolean>;
  /** Reads without claiming. */
  readonly read: () => Promise<string>;
}

/** Each order in which an old and a new holder can read and then write. A holder's first turn is its read. */
const ORDERS = [
  "old old new new",
  "old new old new",
  "old new new old",
  "new old old new",
  "new old new old",
  "new new old old",
];

/** A wrong result is a Violation, whereas a store that fails to respond is an ordinary failure. */
export async function expectSafe(operation: Promise<unknown>, expected: unknown): Promise<void> {
  const result = await operation;
  assertSafety(() => expect(result).toEqual(expected));
}

/** Adds to the balance in two steps. Returns the amount that the store accepted. */
async function* deposit(recipe: Recipe, token: number, amount: number): AsyncGenerator<number, void> {
  const balance = await recipe.claim(token);
  yield 0;
  yield balance !== null && (await recipe.write(token, String(Number(balance) + amount))) ? amount : 0;
}

/** Lets the old holder deposit 100 and the new holder 10 in each order, and describes each wrong balance. */
async function findLostUpdates(create: () => Promise<Recipe>): Promise<readonly string[]> {
  const lost: string[] = [];
  for (const order of ORDERS) {
    const recipe = await create();
    const [older, newer] = [deposit(recipe, TOKEN, 100), deposit(recipe, TOKEN + 1, 10)];
    let accepted = 0;
    for (const turn of order.split(" ")) accepted += (await (turn === "old" ? older : newer).next()).value ?? 0;
    expect(accepted % 100, `the deposit of the new holder in the order ${order}`).toBe(10);
    const balance = Number(await recipe.read());
    if (balance !== accepted) lost.push(`${order}: accepted ${accepted}, balance ${balance}`);
  }
  return lost;
}

export function fencingContract(create: () => Promise<Recipe>): void {
  it("keeps every accepted deposit, in whichever order two holders read and write", async () => {
    expectNoViolation(await findLostUpdates(create));
  });

  it("loses a deposit if the read does not claim", async () => {
    const lost = await findLostUpdates(async () => {
      const recipe = await create();
      return { ...recipe, claim: recipe.read };
    });
    expect(lost).toContain("old new old new: accepted 110, balance 10");
  });

  it("keeps every accepted deposit of concurrent holders", async () => {
    const recipe = await create();
    let accepted = 0;
    const work = async (offset: number): Promise<void> => {
      for (let round = 0; round < 3; round++) {
        for await (const amount of deposit(recipe, TOKEN + 4 * round + offset, 1)) accepted += amount;
      }
    };
    await Promise.all([0, 1, 2, 3].map(work));
    expect(accepted).toBeGreaterThan(0);
    await expectSafe(recipe.read(), String(accepted));
  });

  it("keeps the value of the highest token among concurrent writers", async () => {
    const { write, read } = await create();
    const offsets = [3, 7, 0, 5, 7, 1, 6, 2, 4];
    const results = await Promise.all(offsets.map((offset) => write(TOKEN + offset, `writer ${offset}`)));
    expect(results.filter((_, index) => offsets[index] === 7)).toEqual([true, true]);
    await expectSafe(read(), "writer 7");
  });

  it("accepts an equal token and an unchanged value, and rejects the previous token", async () => {
    const { claim, write } = await create();
    expect(await claim(TOKEN)).toBe("");
    for (const token of [TOKEN + 1, TOKEN + 2, 2 ** 53 - 1]) {
      expect([await write(token, "0"), await write(token, "0")]).toEqual([true, true]);
      await expectSafe(claim(token - 1), null);
      await expectSafe(write(token - 1, "stale"), false);
      await expectSafe(claim(token), "0");
    }
  });
}

/** The tests of a recipe that reads and then writes conditionally. It must await `beforePut` between the two. */
export function conditionalWriteContract(create: (beforePut: () => Promise<void>) => Promise<Recipe>): void {
  /** Runs `interruption` between the next read and its conditional write. */
  async function interrupted(
    initial: string | null,
    interruption: (recipe: Recipe) => Promise<unknown>,
  ): Promise<Recipe> {
    const pending: (typeof interruption)[] = [];
    const recipe: Recipe = await create(async () => void (await pending.pop()?.(recipe)));
    if (initial !== null) await recipe.write(TOKEN, initial);
    pending.push(interruption);
    return recipe;
  }

  it.each([null, "first"])("rejects a write that a claim overtakes, with the initial value %j", async (initial) => {
    const recipe = await interrupted(initial, ({ claim }) => claim(TOKEN + 1));
    await expectSafe(recipe.write(TOKEN, "stale"), false);
    await expectSafe(recipe.read(), initial ?? "");
  });

  it.each([null, "first"])("returns a write that overtakes a claim, with the initial value %j", async (initial) => {
    const recipe = await interrupted(initial, ({ write }) => write(TOKEN, "late"));
    await expectSafe(recipe.claim(TOKEN + 1), "late");
    await expectSafe(recipe.read(), "late");
  });
}
