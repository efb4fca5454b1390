/**
 * A pod's data volume: an ext4 file system on a loop device, or a plain directory.
 *
 * A power loss is simulated by shutting down ext4 without flushing its journal. Two marker files prove the effect:
 * after the next mount, the synced marker must be present and the unsynced marker must be gone.
 */
import { closeSync, fsyncSync, openSync, rmSync, statfsSync, writeFileSync, writeSync } from "node:fs";
import { mkdir, readFile, rm, rmdir, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "./shell.ts";

const IMAGE_BYTES = 8 * 1_048_576;
/** These files are outside the data directory, because the sidecar rejects unknown files there. */
const BALLAST = "ballast";
const SYNCED = "synced";
const UNSYNCED = "unsynced";
/** The ioctl is _IOR('X', 125, __u32) with EXT4_GOING_FLAGS_NOLOGFLUSH. Perl is used because Debian always has it. */
const SHUTDOWN =
  "use Fcntl; sysopen(my $file, $ARGV[0], O_RDONLY) or die $!; " +
  "my $how = pack('L', 2); ioctl($file, 0x8004587d, $how) or die $!";

export class Volume {
  readonly #mountPoint: string;
  /** Null for a plain directory. */
  readonly #device: string | null;
  #marker = 0;

  private constructor(mountPoint: string, device: string | null) {
    this.#mountPoint = mountPoint;
    this.#device = device;
  }

  static async plain(directory: string): Promise<Volume> {
    await mkdir(directory, { recursive: true });
    return new Volume(directory, null);
  }

  static async loop(directory: string, image: string): Promise<Volume> {
    await mkdir(directory, { recursive: true });
    await writeFile(image, "");
    await truncate(image, IMAGE_BYTES);
    await run(["mkfs.ext4", "-q", "-J", "size=1", "-m", "0", image]);
    const device = (await run(["losetup", "--find", "--show", image])).trim();
    const volume = new Volume(directory, device);
    await volume.#mount();
    return volume;
  }

  /** The sidecar's data directory. */
  get directory(): string {
    return join(this.#mountPoint, "data");
  }

  get isLoop(): boolean {
    return this.#device !== null;
  }

  /** Simulates a power loss. The caller must then kill the process that uses the volume, and call `powerOn`. */
  async powerOff(): Promise<void> {
    this.#marker += 1;
    const synced = openSync(join(this.#mountPoint, SYNCED), "w");
    writeSync(synced, String(this.#marker));
    fsyncSync(synced);
    closeSync(synced);
    writeFileSync(join(this.#mountPoint, UNSYNCED), String(this.#marker));
    await run(["perl", "-e", SHUTDOWN, this.#mountPoint]);
  }

  /**
   * Remounts the volume, and resolves with whether the unsynced marker was lost. Rejects if the synced marker was lost.
   */
  async powerOn(): Promise<boolean> {
    await run(["umount", this.#mountPoint]);
    // A mount namespace that was created meanwhile has a copy of the mount, so the kernel would reuse the file system
    // that was shut down. Removing the directory detaches every copy.
    await rmdir(this.#mountPoint);
    await mkdir(this.#mountPoint);
    await this.#mount();
    const kept = await readFile(join(this.#mountPoint, SYNCED), "utf8");
    if (kept !== String(this.#marker)) throw new Error(`${this.#mountPoint}: the synced marker was lost`);
    const lost = await readFile(join(this.#mountPoint, UNSYNCED), "utf8").catch(() => "");
    return lost !== String(this.#marker);
  }

  /** Fills the file system completely. */
  fill(): void {
    const { bavail, bsize } = statfsSync(this.#mountPoint);
    const file = openSync(join(this.#mountPoint, BALLAST), "w");
    try {
      // The sidecar writes at the same time, so even this first write may run out of space.
      writeSync(file, Buffer.alloc(Math.max(0, bavail - 16) * bsize));
      for (;;) writeSync(file, Buffer.alloc(bsize));
    } catch {
      // ENOSPC is the intended outcome.
    } finally {
      closeSync(file);
    }
  }

  unfill(): void {
    rmSync(join(this.#mountPoint, BALLAST), { force: true });
  }

  /** Deletes the data directory, as if the pod had lost its volume. */
  async empty(): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
  }

  async #mount(): Promise<void> {
    if (this.#device !== null) await run(["mount", "-t", "ext4", this.#device, this.#mountPoint]);
  }
}
