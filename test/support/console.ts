/** Captures the console output of a function, without colors. Calls must not overlap, because the console is global. */
import { stripVTControlCharacters } from "node:util";

export interface CapturedOutput<T> {
  readonly result: T;
  readonly out: string;
  readonly err: string;
}

export async function captureConsole<T>(work: () => Promise<T>): Promise<CapturedOutput<T>> {
  const { log, error } = console;
  let [out, err] = ["", ""];
  console.log = (text: string) => void (out += `${text}\n`);
  console.error = (text: string) => void (err += `${text}\n`);
  try {
    const result = await work();
    return { result, out: stripVTControlCharacters(out), err };
  } finally {
    Object.assign(console, { log, error });
  }
}
