/** Fenced writes to a ConfigMap. The same steps work for any Kubernetes object. */

/** Sends an authenticated request to the API server, with a JSON body if one is given. */
export type Send = (method: string, path: string, body?: object) => Promise<{ status: number; body: string }>;

interface ConfigMap {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
}

// [write]
const TOKEN = "example.com/fencing-token";

/** Replaces the data of an existing ConfigMap. Returns false if the token is stale. */
export async function write(send: Send, path: string, token: number, data: object): Promise<boolean> {
  for (;;) {
    const current = await send("GET", path);
    if (current.status !== 200) throw new Error(current.body);
    const object = JSON.parse(current.body) as ConfigMap;
    if (BigInt(object.metadata.annotations?.[TOKEN] ?? 0) > BigInt(token)) return false;
    // The metadata includes the resourceVersion, so the update fails with 409 if the object has changed.
    const metadata = { ...object.metadata, annotations: { ...object.metadata.annotations, [TOKEN]: String(token) } };
    const updated = await send("PUT", path, { ...object, metadata, data });
    if (updated.status === 200) return true;
    if (updated.status !== 409) throw new Error(updated.body);
  }
}
// [/write]
