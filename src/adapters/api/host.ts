/**
 * Validates the Host and Origin headers, to protect the lock API from cross-site requests and DNS rebinding.
 *
 * A web page can make a browser on this machine send requests here, either directly or through its own DNS name that
 * resolves to 127.0.0.1. The browser always reports the requested name in `Host` and the requesting page in `Origin`. A
 * request is therefore served only if its Host is a loopback name and its Origin, if present, matches that Host. A page
 * on another port of this machine counts as cross-origin.
 *
 * The loopback names are `localhost`, the addresses in 127.0.0.0/8, and `[::1]`, each with any port.
 */
import type { IncomingMessage } from "node:http";
import { TenureError } from "../../base/errors.ts";

const OCTET = String.raw`(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)`;
/** A name or an IPv4 address may end with a dot. */
const LOOPBACK_AUTHORITY = new RegExp(String.raw`^(?:(?:localhost|127(?:\.${OCTET}){3})\.?|\[::1\])(?::\d*)?$`, "i");
/** A request target may be an absolute URL (RFC 9112, section 3.2.2). */
const ABSOLUTE_FORM = /^https?:\/\/([^/?#]*)/i;

/** Whether `authority` (host and optional port, as in a Host header) is a loopback name. */
export function isLoopbackAuthority(authority: string): boolean {
  return LOOPBACK_AUTHORITY.test(authority);
}

/** Whether the Host header, and the request target if it is an absolute URL, are both loopback names. */
export function isLoopbackRequest({ url = "", headers: { host = "" } }: IncomingMessage): boolean {
  const authority = url.startsWith("/") ? host : (ABSOLUTE_FORM.exec(url)?.[1] ?? host);
  return isLoopbackAuthority(host) && (authority === host || isLoopbackAuthority(authority));
}

export function isSameOrigin(origin: string, host: string | undefined): boolean {
  return host !== undefined && origin.toLowerCase() === `http://${host.toLowerCase()}`;
}

/** Throws `host_forbidden`. */
export function rejectCrossOrigin({ headers: { origin, host } }: IncomingMessage): void {
  if (origin === undefined || isSameOrigin(origin, host)) return;
  throw new TenureError("host_forbidden", "cross-origin requests are not allowed");
}
