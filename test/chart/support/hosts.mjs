/**
 * Preloaded into a script under test, to make `dns.lookup` resolve names from the environment variable HOSTS, a JSON
 * object that maps names to addresses.
 */
import dns from "node:dns/promises";
import { syncBuiltinESMExports } from "node:module";

const hosts = new Map(Object.entries(JSON.parse(process.env.HOSTS)));

dns.lookup = async (name) => {
  const addresses = hosts.get(name);
  if (addresses === undefined) throw Object.assign(new Error(`no such name: ${name}`), { code: "ENOTFOUND" });
  return addresses.map((address) => ({ address, family: 4 }));
};
syncBuiltinESMExports();
