/** A fake `Discovery` that returns a list of addresses set by the test. */
import { TenureError } from "../../../src/base/errors.ts";
import { MAX_DNS_RECORDS } from "../../../src/base/limits.ts";
import type { Discovery, PeerAddress } from "../../../src/ports/discovery.ts";

export class StaticDiscovery implements Discovery {
  listed: readonly PeerAddress[] = [];
  /** While true, every lookup rejects as if the DNS server had timed out. */
  isFailing = false;

  async addresses(): Promise<readonly PeerAddress[]> {
    if (this.isFailing) throw new TenureError("discovery_failed", "the DNS server did not respond");
    return this.listed.slice(0, MAX_DNS_RECORDS);
  }

  close(): void {
    this.isFailing = true;
  }
}
