/**
 * Repeatedly increments `tokenBase` in a group lease, and prints each value that it wrote.
 *
 *     node group-file-child.ts <directory>
 */
import { FileGroupLease } from "../../../src/adapters/group-lease-store/file.ts";

const lease = new FileGroupLease(process.argv[2] ?? "");

for (;;) {
  const object = await lease.read();
  const tokenBase = (object?.record?.tokenBase ?? 0) + 1;
  const record = {
    groupId: "0".repeat(32),
    tokenBase,
    isReleased: false,
    durationMs: 1_000,
    leader: null,
    holder: null,
  };
  try {
    const version = await lease.write(record, object?.version ?? null);
    if (version !== null) process.stdout.write(`${tokenBase}\n`);
  } catch (error) {
    process.stderr.write(`${String(error)}\n`);
  }
}
