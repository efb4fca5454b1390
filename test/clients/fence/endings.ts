/**
 * The ways in which a transaction can end inside a fenced block. The tests of all four libraries play this scenario,
 * and expect an error from the fence.
 */

/** `run` must succeed, `fail` must fail, and `try` may do either. `rival` starts on another connection. */
type Step = readonly [verb: "run" | "fail" | "try" | "rival" | "reconnect", sql: string];

export interface Ending {
  readonly name: string;
  /** A closed connection may be reported with the driver's error. */
  readonly error: "fence" | "any";
  /** The result of `SELECT sum(amount) FROM endings` afterwards. */
  readonly stored: string;
  readonly steps: readonly Step[];
}

const CREATE_TABLE: readonly string[] = [
  "CREATE TABLE endings (id INT PRIMARY KEY, amount INT DEFAULT 0, visits INT DEFAULT 0)",
  `INSERT INTO endings (id) VALUES ${Array.from({ length: 20 }, (_, index) => `(${index + 1})`).join(", ")}`,
];

const FIRST = "UPDATE endings SET amount = amount + 1 WHERE id = 1";
const SECOND = "UPDATE endings SET amount = amount + 10 WHERE id = 2";

/** The victim of a deadlock is the transaction that checks for one first. */
const POSTGRES = {
  rival:
    "DO $$BEGIN SET LOCAL deadlock_timeout = '1h'; " +
    "PERFORM FROM endings WHERE id = 2 FOR UPDATE; PERFORM FROM endings WHERE id = 1 FOR UPDATE; END$$",
  awaitRival:
    "DO $$BEGIN SET LOCAL deadlock_timeout = '10ms'; " +
    "WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) LOOP PERFORM pg_sleep(0.01); END LOOP; END$$",
  passGuard: "SET LOCAL tenure.fenced = 'on'",
  disconnect: "SELECT pg_terminate_backend(pg_backend_pid())",
};

/** MySQL has no anonymous blocks. The victim of a deadlock is the smaller transaction. */
const CREATE_PROCEDURES = [
  "CREATE PROCEDURE rival() BEGIN START TRANSACTION; UPDATE endings SET visits = 1 WHERE id > 1; " +
    "UPDATE endings SET visits = 1 WHERE id = 1; ROLLBACK; END",
  "CREATE PROCEDURE await_rival() WHILE (SELECT count FROM information_schema.innodb_metrics " +
    "WHERE name = 'lock_row_lock_current_waits') = 0 DO DO SLEEP(0.01); END WHILE",
];

const MYSQL: typeof POSTGRES = {
  rival: "CALL rival()",
  awaitRival: "CALL await_rival()",
  passGuard: "DO 0",
  disconnect: "KILL CONNECTION_ID()",
};

export const setUpEndings = (isMySql: boolean): readonly string[] => [
  ...CREATE_TABLE,
  ...(isMySql ? CREATE_PROCEDURES : []),
];

const run = (...statements: readonly string[]): Step[] => statements.map((sql) => ["run", sql]);

export function endingsOf(isMySql: boolean): readonly Ending[] {
  const { rival, awaitRival, passGuard, disconnect } = isMySql ? MYSQL : POSTGRES;
  const deadlock: Step[] = [...run(FIRST), ["rival", rival], ...run(awaitRival), ["fail", SECOND], ["try", SECOND]];
  const reconnection: Step[] = [...run(FIRST), ["fail", disconnect], ["reconnect", "-"], ["try", SECOND]];
  const again = ["BEGIN", passGuard, SECOND];
  return [
    { name: "a caught deadlock", error: "fence", stored: "0", steps: deadlock },
    { name: "a commit", error: "fence", stored: "1", steps: run(FIRST, "COMMIT") },
    { name: "a commit and a new transaction", error: "fence", stored: "1", steps: run(FIRST, "COMMIT", ...again) },
    { name: "a rollback", error: "fence", stored: "0", steps: run(FIRST, "ROLLBACK") },
    { name: "a rollback and a new transaction", error: "fence", stored: "0", steps: run(FIRST, "ROLLBACK", ...again) },
    { name: "a reconnection", error: "any", stored: "0", steps: reconnection },
  ];
}

/**
 * Creates the table, and returns the scenario as the environment of a test in another language. Each line is an ending.
 * Tabs separate its name, error, stored sum and steps, and a space follows the verb of a step.
 */
export async function prepareEndings(server: {
  readonly url: string;
  query(sql: string): Promise<unknown>;
}): Promise<{ readonly FENCE_ENDINGS: string }> {
  const isMySql = server.url.startsWith("mysql:");
  const statements = setUpEndings(isMySql);
  await server.query(isMySql ? `DELIMITER //\n${statements.join("//\n")}` : statements.join("; "));
  const lines = endingsOf(isMySql).map(({ name, error, stored, steps }) =>
    [name, error, stored, ...steps.map((step) => step.join(" "))].join("\t"),
  );
  return { FENCE_ENDINGS: lines.join("\n") };
}
