/**
 * Fenced reads and writes of an object in S3, or in another store with conditional writes. The token is in the object's
 * body, because an ETag does not cover metadata: a claim that changed only metadata would not stop a stale write.
 */

/** A `fetch` that signs its requests. */
export type Send = (url: string, init?: RequestInit) => Promise<Response>;

interface Current {
  readonly token: number;
  readonly value: string;
  /** The header that makes a write fail if the object has changed since this read. */
  readonly condition: Readonly<Record<string, string>>;
}

/** Stores the token and returns the value, or null if the token is stale. A new object has an empty value. */
export async function claim(send: Send, url: string, token: number): Promise<string | null> {
  return update(send, url, token, (value) => value);
}

/** Replaces the value. Returns false if the token is stale. */
export async function write(send: Send, url: string, token: number, value: string): Promise<boolean> {
  return (await update(send, url, token, () => value)) !== null;
}

async function update(send: Send, url: string, token: number, change: (old: string) => string): Promise<string | null> {
  if (!Number.isSafeInteger(token) || token < 1) throw new RangeError(`not a fencing token: ${token}`);
  for (;;) {
    const current = await load(send, url);
    if (current.token > token) return null;
    const value = change(current.value);
    const body = JSON.stringify({ token, value });
    const response = await send(url, { method: "PUT", headers: current.condition, body });
    const text = await response.text();
    if (response.ok) return value;
    if (response.status !== 412 && response.status !== 409) throw new Error(`status ${response.status}: ${text}`);
  }
}

async function load(send: Send, url: string): Promise<Current> {
  const response = await send(url);
  const text = await response.text();
  if (response.status === 404) return { token: 0, value: "", condition: { "If-None-Match": "*" } };
  if (!response.ok) throw new Error(`status ${response.status}: ${text}`);
  const { token, value } = JSON.parse(text) as Partial<Current>;
  if (typeof token !== "number" || typeof value !== "string") throw new Error(`${url} lacks a token or a value`);
  const etag = response.headers.get("ETag");
  // A weak ETag never satisfies If-Match, so the write would be retried forever.
  if (etag === null || etag.startsWith("W/")) throw new Error(`${url} has no strong ETag for a conditional write`);
  return { token, value, condition: { "If-Match": etag } };
}
