/**
 * Specifies a call of `tenure-run --try` from the outside. The results follow from docs/reference/tenure-run.md,
 * docs/guides/scheduled-jobs.md, the exceptions in docs/reference/jobs.md and the runbooks of the two job alerts.
 * Derive a new row from those pages, not from a run.
 */

/** The table has a row for every possible pair of these values. */
export const DIMENSIONS = {
  /** The program exits with 3 in its first attempt (`fails-1`), or in all of them (`fails`). */
  job: ["succeeds", "fails-1", "fails", "hangs", "missing"],
  attempts: ["-", "1", "3"],
  /** Whether the call passes the schedule's interval as `--period`. */
  period: ["no", "yes"],
  /**
   * The job reads one line from a `file`, from a closed pipe with `data`, or from an open pipe to which a `slow` parent
   * writes after the job has started. It reads nothing from /dev/null (`none`), or from an open and `idle` pipe.
   */
  input: ["none", "file", "idle", "data", "slow"],
  pods: ["1", "3"],
  every: ["minute", "day"],
  /**
   * The first pod calls first, and so makes the first attempt. Once every pod has called, that pod is deleted or
   * crashes, or a scale-down deletes the second pod. A single pod is replaced or restarted.
   */
  event: ["-", "delete", "crash", "scale"],
} as const;

/** The further values concern only the pauses or the input, so they are not paired with all others. */
const VALUES = {
  ...DIMENSIONS,
  /**
   * A `long` job would succeed, and its first attempt works for a third of the interval. A job with a `timeout` fails
   * its first attempt after half of the interval, and its second succeeds after 5 s.
   */
  job: [...DIMENSIONS.job, "fails-2", "long", "timeout"],
  attempts: [...DIMENSIONS.attempts, "2"],
  /**
   * An `unread` input is a slow one that the job ignores. The others are open pipes with 10,000 items. The job takes a
   * `large` one in a single read. Another job takes the first item of a `shared` one during the attempt. The second
   * half of a `stream` arrives after the event, and its reader is a descendant of the job.
   */
  input: [...DIMENSIONS.input, "unread", "large", "shared", "stream"],
  every: [...DIMENSIONS.every, "2min"],
  /** Every attempt fails for this many seconds from the end of the first. One usual pause outlasts 24, and two 60. */
  outage: ["-", "24", "60"],
  /** The earlier runs have followed the `same` schedule, or the job was `tried` every minute some hours ago. */
  past: ["same", "tried"],
} as const;

export type Situation = { readonly [Name in keyof typeof VALUES]: (typeof VALUES)[Name][number] };

/** A dash means that the column does not apply. */
export interface Result {
  /** How often the program started for this run. */
  readonly starts: string;
  /** How often it completed its work. */
  readonly done: string;
  /** Whether the callers in the other pods waited for the first attempt. */
  readonly waits: string;
  /**
   * Each pod's exit status, `kill` if the caller was killed with its pod, or `live` if it has not exited. Where any pod
   * can make a retry, `fail` stands for the program's status in a caller that made an attempt, and 122 in any other.
   */
  readonly statuses: string;
  /** The run's outcome in `/jobs`, before the next run replaces it. */
  readonly record: string;
  /** Failures and interruptions in `tenure_job_runs_total`. That counter is lost with the deletion of a single pod. */
  readonly total: string;
  /** The same in `tenure_jobs`, before the next run. Either metric fires TenureJobFailed. */
  readonly shown: string;
  /** `tenure_jobs_stuck`, which fires TenureJobStuck. */
  readonly stuck: string;
  /** How often the next minute's run, which has a healthy program, completed. */
  readonly next: string;
  /** Whether the readers took each item of the input `once`, or some were `lost` or `repeated`. */
  readonly items: string;
}

const TABLE = `
job      attempts period input pods every  event  | starts done waits statuses       record      total shown stuck next
succeeds -        yes    file  1    day    delete | 1      1    -     0              succeeded   -     0     0     -
succeeds -        yes    slow  3    minute scale  | 1      1    no    0,0,0          succeeded   0     0     0     1
succeeds 1        no     none  1    minute delete | 1      1    -     0              succeeded   -     0     0     1
succeeds 1        yes    data  3    day    -      | 1      1    yes   0,0,0          succeeded   0     0     0     -
succeeds 3        no     idle  3    day    crash  | 2      1    yes   kill,0,0       succeeded   0     0     0     -

fails-1  -        no     none  1    minute crash  | 1      0    -     kill           interrupted 1     1     0     1
fails-1  1        yes    file  3    day    scale  | 1      0    yes   3,123,122      failed      1     1     0     -
fails-1  3        no     idle  1    day    -      | 2      1    -     0              succeeded   0     0     0     -
fails-1  3        no     slow  1    day    -      | 1      0    -     3              failed      1     1     0     -
fails-1  3        no     data  3    day    -      | 2      1    yes   fail,0,0       succeeded   0     0     0     -
fails-1  3        yes    none  1    minute -      | 2      1    -     0              succeeded   0     0     0     1
fails-1  3        yes    data  1    day    delete | 1      0    -     3              failed      -     1     0     -
fails-2  3        no     none  3    minute -      | 3      1    yes   0,0,0          succeeded   0     0     0     1
timeout  3        no     none  1    minute -      | 2      1    -     0              succeeded   0     0     0     1

fails    -        yes    slow  1    minute delete | 1      0    -     3              failed      -     1     0     1
fails    -        yes    data  1    minute crash  | 1      0    -     kill           interrupted 1     1     0     1
fails    1        no     none  3    day    scale  | 1      0    yes   3,123,122      failed      1     1     0     -
fails    3        no     none  3    day    -      | 3      0    yes   fail,fail,fail failed      1     1     0     -
fails    3        no     file  1    minute -      | 3      0    -     3              failed      1     1     0     1
fails    3        yes    idle  1    minute -      | 3      0    -     3              failed      1     1     0     1

hangs    -        no     idle  3    minute scale  | 1      0    no    live,0,0       running     0     0     1     0
hangs    1        no     none  3    minute -      | 1      0    yes   live,live,live running     0     0     1     0
hangs    1        yes    data  1    minute -      | 1      0    -     live           running     0     0     0     0
hangs    3        no     file  3    day    delete | 2      0    yes   kill,live,live running     0     0     0     -
hangs    3        yes    slow  1    day    crash  | 1      0    -     kill           interrupted 1     1     0     -

missing  -        no     none  1    day    -      | 0      0    -     127            none        0     0     0     -
missing  -        yes    slow  1    day    -      | 0      0    -     127            none        0     0     0     -
missing  1        no     idle  1    day    delete | 0      0    -     123            none        -     0     0     -
missing  1        no     slow  1    minute -      | 0      0    -     127            failed      1     1     0     1
missing  1        yes    file  1    day    crash  | 0      0    -     kill           none        0     0     0     -
missing  3        no     data  3    day    scale  | 0      0    yes   fail,123,fail  failed      1     1     0     -
`;

const SINGLE_POD_TABLE = `
job      attempts input  every event outage past  | starts done statuses record      total shown items
succeeds 3        shared day   -     -      same  | 1      1    0        succeeded   0     0     once
succeeds 3        large  day   -     -      same  | 1      1    0        succeeded   0     0     once
succeeds 3        stream day   crash -      same  | 1      0    kill     interrupted 1     1     once
fails-1  3        large  day   -     -      same  | 1      0    3        failed      1     1     once
fails-1  3        unread day   -     -      same  | 1      0    3        failed      1     1     -

succeeds 3        none   day   -     60     same  | 3      1    0        succeeded   0     0     -
succeeds 3        none   day   -     60     tried | 3      1    0        succeeded   0     0     -
long     2        none   2min  -     24     same  | 2      1    0        succeeded   0     0     -
`;

/** The cells of the columns that a table omits. */
const USUAL_SITUATION: Partial<Situation> = { period: "no", pods: "1", outage: "-", past: "same" };
const USUAL_RESULT: Partial<Result> = { waits: "-", stuck: "0", next: "-", items: "-" };

export interface Row {
  /** The cells of the situation, separated by single spaces. */
  readonly name: string;
  readonly situation: Situation;
  readonly result: Result;
}

/** The differences between the table and a release, with that release's cells by the name of the row. */
export interface Difference {
  readonly release: string;
  readonly reason: string;
  readonly rows: Readonly<Record<string, Partial<Result>>>;
}

/** Only the entries of the last release apply, so earlier ones can be deleted. */
export const DIFFERENCES: readonly Difference[] = [];

const cellsOf = (text: string): readonly string[] => text.trim().split(/ +/u);

function parseCells(headings: string, text: string, usual: object): unknown {
  const names = cellsOf(headings);
  const cells = cellsOf(text);
  if (cells.length !== names.length) throw new Error(`expected ${names.length} cells in "${text}"`);
  return { ...usual, ...Object.fromEntries(names.map((name, index) => [name, cells[index]])) };
}

function parseRow(header: string, line: string): Row {
  const [dimensions = "", columns = ""] = header.split("|");
  const [given = "", expected = ""] = line.split("|");

  const situation = parseCells(dimensions, given, USUAL_SITUATION) as Situation;
  for (const [name, value] of Object.entries(situation)) {
    const allowed: readonly string[] = VALUES[name as keyof Situation];
    if (!allowed.includes(value)) throw new Error(`${name} is ${value}, but must be one of ${allowed.join(", ")}`);
  }
  return { name: cellsOf(given).join(" "), situation, result: parseCells(columns, expected, USUAL_RESULT) as Result };
}

export const ROWS: readonly Row[] = [TABLE, SINGLE_POD_TABLE].flatMap((table) => {
  const [header = "", ...lines] = table.split("\n").filter(Boolean);
  return lines.map((line) => parseRow(header, line));
});
