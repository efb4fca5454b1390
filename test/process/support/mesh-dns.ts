/**
 * Runs a DNS server in one pod's network namespace until standard input closes.
 *
 *     node mesh-dns.ts <service> <peers as JSON>
 *
 * Prints its address.
 */
import { type DnsPeer, startDnsServer } from "../../support/dns-server.ts";

const [, , service = "", peers = "[]"] = process.argv;
const dns = await startDnsServer();
// mesh.test.ts passes this shape.
dns.setPeers(service, JSON.parse(peers) as readonly DnsPeer[]);
process.stdout.write(`${dns.address}\n`);
process.stdin.resume().once("end", () => process.exit());
