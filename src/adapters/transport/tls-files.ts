/**
 * Loads and validates the certificates in TENURE_TLS_DIR, and reloads them when they change. If the files become
 * unusable, the error is reported and the last valid set stays in use.
 *
 * This is the only module of the transport that imports node:tls, and it is loaded only when TLS is enabled.
 *
 * Changes are detected by polling. The kubelet updates a mounted Secret by swapping a symbolic link two levels up,
 * which file watchers miss on some kernels. The reads are synchronous because the Secret is in memory, and an
 * asynchronous read would wake several pool threads.
 */
import { constants, createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { connect, createSecureContext, createServer } from "node:tls";
import type { SecureContext, SecureContextOptions, Server, TLSSocket } from "node:tls";
import { messageOf, systemCodeOf, TenureError } from "../../base/errors.ts";
import { PEER_HANDSHAKE_TIMEOUT_MS } from "../../base/limits.ts";

/** Maximum total size of the certificates in tls.crt, so that they fit within MAX_TLS_HANDSHAKE_BYTES. */
export const MAX_CERTIFICATE_CHAIN_BYTES = 5_632;
/**
 * How often the certificate files are checked for changes. The kubelet updates a mounted Secret about once a minute.
 */
export const TLS_RELOAD_INTERVAL_MS = 5_000;

/** A validated set of certificates and key. */
export interface TlsMaterial {
  /** For the listener, which creates its own context. */
  readonly options: SecureContextOptions & { readonly ca: string[] };
  /** For outbound connections. */
  readonly context: SecureContext;
  /** This node's own certificate. */
  readonly certificate: X509Certificate;
  /** The expiry of this node's certificate, as Unix time in milliseconds. */
  readonly notAfterMs: number;
}

/** `isCaRemoved` is true if a previously trusted CA is no longer in ca.crt. */
type ChangeListener = (material: TlsMaterial, isCaRemoved: boolean) => void;

interface Contents {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

const FILES = { cert: "tls.crt", key: "tls.key", ca: "ca.crt" } as const;
const ENCRYPTED_KEY = /^(-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: 4,ENCRYPTED)/mu;
/** DER for two nested sequences with the OIDs of serverAuth and clientAuth. See "Trust Settings" in openssl-x509(1). */
const TRUST_SETTINGS = Buffer.from("3016301406082b0601050507030106082b06010505070302", "hex");
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

export class TlsFiles {
  readonly #directory: string;
  #contents: Contents;
  #material: TlsMaterial;
  #timer: NodeJS.Timeout | null = null;
  /** The error message of the previous reload, or null. */
  #lastError: string | null = null;

  /** Throws `tls_unusable` with the path of the offending file. */
  constructor(directory: string) {
    this.#directory = directory;
    this.#contents = read(directory);
    this.#material = parseMaterial(directory, this.#contents);
  }

  get material(): TlsMaterial {
    return this.#material;
  }

  /**
   * Creates a server that performs TLS on sockets accepted elsewhere. `rejectUnauthorized` is false only so that a
   * rejected peer can be sent the reason. `InboundConnection` refuses an unverified chain before reading any data.
   */
  createServer(): Server {
    return createServer({
      ...this.#material.options,
      requestCert: true,
      rejectUnauthorized: false,
      // Longer than the listener's timeout for a pending connection, which covers both TLS and the hello.
      handshakeTimeout: 2 * PEER_HANDSHAKE_TIMEOUT_MS,
    });
  }

  /**
   * Starts TLS on an outbound socket. The chain is verified before any application data is sent. The certificate's name
   * is checked later, against the welcome (certificate.ts), because the address does not identify the peer.
   *
   * @param rejectUnauthorized if false, the caller must check `authorized` and send nothing to an untrusted peer
   */
  connect(socket: Duplex, rejectUnauthorized: boolean): TLSSocket {
    return connect({
      socket,
      secureContext: this.#material.context,
      minVersion: "TLSv1.3",
      rejectUnauthorized,
      checkServerIdentity: () => undefined,
    });
  }

  /** Reloads every TLS_RELOAD_INTERVAL_MS. Does not keep the process alive. */
  watch(changed: ChangeListener, failed: (error: TenureError) => void): void {
    this.#timer = setInterval(() => this.reload(changed, failed), TLS_RELOAD_INTERVAL_MS).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /**
   * Reads the files once. `failed` receives `tls_unusable` only if the previous reload had the same error, because a
   * single failure may come from reading the files while they are being replaced.
   */
  reload(changed: ChangeListener, failed: (error: TenureError) => void): void {
    const previousError = this.#lastError;
    this.#lastError = null;
    try {
      const contents = read(this.#directory);
      if (isSame(contents, this.#contents)) return;
      const material = parseMaterial(this.#directory, contents);
      const isCaRemoved = this.#material.options.ca.some((ca) => !material.options.ca.includes(ca));
      this.#contents = contents;
      this.#material = material;
      changed(material, isCaRemoved);
    } catch (error) {
      if (!(error instanceof TenureError)) throw error;
      this.#lastError = error.message;
      if (previousError === error.message) failed(error);
    }
  }
}

function read(directory: string): Contents {
  return {
    cert: readText(join(directory, FILES.cert)),
    key: readText(join(directory, FILES.key)),
    ca: readText(join(directory, FILES.ca)),
  };
}

function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    throw unusable(path, `cannot be read (${systemCodeOf(error) ?? messageOf(error)})`);
  }
}

/** Parses every file, because Node.js silently accepts an empty or invalid `ca`, and then trusts public CAs or none. */
function parseMaterial(directory: string, { cert, key, ca }: Contents): TlsMaterial {
  const certPath = join(directory, FILES.cert);
  const keyPath = join(directory, FILES.key);

  const chain = parseCertificates(certPath, cert);
  const chainBytes = chain.reduce((sum, { raw }) => sum + raw.length, 0);
  if (chainBytes > MAX_CERTIFICATE_CHAIN_BYTES) {
    const limit = `peers accept at most ${MAX_CERTIFICATE_CHAIN_BYTES}: omit the root certificate`;
    throw unusable(certPath, `contains ${chainBytes} bytes of certificates, but ${limit}`);
  }
  const cas = parseCertificates(join(directory, FILES.ca), ca);

  if (ENCRYPTED_KEY.test(key)) throw unusable(keyPath, "has a passphrase: store the key without one");
  const privateKey = attempt(keyPath, "contains no private key in PEM format", () => createPrivateKey(key));
  const leaf = chain.find((each) => each.checkPrivateKey(privateKey));
  if (leaf === undefined) throw unusable(keyPath, `does not match any certificate in ${FILES.cert}`);

  const options: TlsMaterial["options"] = {
    // OpenSSL requires the leaf certificate first, and accepts the rest in any order.
    cert: [leaf, ...chain.filter((each) => each !== leaf)].join(""),
    key,
    ca: cas.map(toTrustAnchor),
    minVersion: "TLSv1.3",
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
  const context = attempt(certPath, "cannot be used", () => createSecureContext(options));
  return { options, context, certificate: leaf, notAfterMs: leaf.validToDate.getTime() };
}

function parseCertificates(path: string, pem: string): readonly X509Certificate[] {
  const blocks = pem.match(PEM_CERTIFICATE) ?? [];
  if (blocks.length === 0) throw unusable(path, "contains no certificate in PEM format");
  return blocks.map((block) => attempt(path, "contains an invalid certificate", () => new X509Certificate(block)));
}

/**
 * Encodes a CA as an OpenSSL TRUSTED CERTIFICATE, so that a chain may end at it even if it is an intermediate CA.
 * Trusting its root instead would admit every certificate of the organization. Node.js has `allowPartialTrustChain` for
 * this purpose, but its TLS servers ignore that option.
 */
function toTrustAnchor({ raw }: X509Certificate): string {
  const lines =
    Buffer.concat([raw, TRUST_SETTINGS])
      .toString("base64")
      .match(/.{1,64}/gu) ?? [];
  return ["-----BEGIN TRUSTED CERTIFICATE-----", ...lines, "-----END TRUSTED CERTIFICATE-----", ""].join("\n");
}

function attempt<T>(path: string, problem: string, create: () => T): T {
  try {
    return create();
  } catch (error) {
    throw unusable(path, `${problem} (${systemCodeOf(error) ?? messageOf(error)})`);
  }
}

function unusable(path: string, problem: string): TenureError {
  return new TenureError("tls_unusable", `${path} ${problem}`);
}

function isSame(left: Contents, right: Contents): boolean {
  return left.cert === right.cert && left.key === right.key && left.ca === right.ca;
}
