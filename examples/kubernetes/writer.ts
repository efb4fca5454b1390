/** Writes to a store once per second, using the fencing token that tenure-run provides. */
import { setTimeout as delay } from "node:timers/promises";

const { STORE_URL: store = "", TENURE_TOKEN: token = "", HOSTNAME: pod } = process.env;

for (;;) {
  const body = `${pod} was here`;
  const response = await fetch(store, { method: "PUT", headers: { "Fencing-Token": token }, body });
  if (!response.ok) throw new Error(await response.text());
  await delay(1_000);
}
