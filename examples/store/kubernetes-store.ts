/** Fenced reads and writes of an existing ConfigMap. The same steps work for any Kubernetes object. */

/** Sends an authenticated request to the API server, with a JSON body if one is given. */
export type Send = (method: string, path: string, body?: object) => Promise<{ status: number; body: string }>;

type Data = Readonly<Record<string, string>>;

interface ConfigMap {
  readonly metadata: { readonly annotations?: Data };
  readonly data?: Data;
}

const TOKEN = "example.com/fencing-token";

/** Stores the token and returns the data, or null if the token is stale. */
export async function claim(send: Send, path: string, token: number): Promise<Data | null> {
  return update(send, path, token, (data) => data);
}

/** Replaces the data. Returns false if the token is stale. */
export async function write(send: Send, path: string, token: number, data: Data): Promise<boolean> {
  return (await update(send, path, token, () => data)) !== null;
}

async function update(send: Send, path: string, token: number, change: (data: Data) => Data): Promise<Data | null> {
  for (;;) {
    const current = await send("GET", path);
    if (current.status !== 200) throw new Error(current.body);
    const object = JSON.parse(current.body) as ConfigMap;
    if (BigInt(object.metadata.annotations?.[TOKEN] ?? 0) > BigInt(token)) return null;
    const data = change(object.data ?? {});
    // The metadata includes the resourceVersion, so the update fails with 409 if the object has changed.
    const metadata = { ...object.metadata, annotations: { ...object.metadata.annotations, [TOKEN]: String(token) } };
    const updated = await send("PUT", path, { ...object, metadata, data });
    if (updated.status === 200) return data;
    if (updated.status !== 409) throw new Error(updated.body);
  }
}
