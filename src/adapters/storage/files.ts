/**
 * The file system interface that the storage uses, limited to one directory. File contents are durable only after
 * `sync` or `dataSync`, and directory entries only after `syncDirectory`.
 */

/** A file that is open for writing. */
export interface OpenFile {
  /** Appends all of `bytes`. Synchronous, because a write to the page cache takes only microseconds. */
  write(bytes: Uint8Array): void;
  /** fsync: flushes data and metadata. */
  sync(): Promise<void>;
  /** fdatasync: flushes data, and the metadata needed to read it back. */
  dataSync(): Promise<void>;
  /** Returns false once the file has been unlinked, in which case its contents are lost when this process exits. */
  isLinked(): boolean;
  close(): Promise<void>;
}

export interface Files {
  /** Returns the full path, for error messages. */
  pathOf(name: string): string;
  /** Returns the names of the regular files. */
  list(): Promise<readonly string[]>;
  /** Returns the file's contents, or null if it does not exist. */
  read(name: string): Promise<Buffer | null>;
  /** Creates an empty file, truncating any existing one. */
  create(name: string): Promise<OpenFile>;
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
  syncDirectory(): Promise<void>;
}

/** The suffix of a file that is still being written. The contents of such a file have never been acknowledged. */
export const TEMPORARY_SUFFIX = ".tmp";

/**
 * Atomically replaces `name`: writes a temporary file, syncs it, renames it and syncs the directory. A crash leaves
 * either the complete old file or the complete new one. Returns the open file, which the caller must close.
 */
export async function replaceFile(files: Files, name: string, bytes: Uint8Array): Promise<OpenFile> {
  const temporary = `${name}${TEMPORARY_SUFFIX}`;
  const file = await files.create(temporary);
  try {
    file.write(bytes);
    await file.sync();
    await files.rename(temporary, name);
    await files.syncDirectory();
  } catch (error) {
    // Report the original error. The file is being abandoned, so a failure to close it is irrelevant.
    await file.close().catch(() => undefined);
    throw error;
  }
  return file;
}
