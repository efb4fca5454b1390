/** Determines the address at which the commands reach the lock API. */
import { TenureError } from "../base/errors.ts";
import { type Environment, readEnvironment } from "../config/environment.ts";
import { type Key, VARIABLES } from "../config/variables.ts";

export interface SidecarAddress {
  readonly target: { readonly host: string; readonly port: string } | { readonly socketPath: string };
  /** The variable that changes this address, for error messages. */
  readonly variable: string;
}

/**
 * TENURE_URL is ignored if one of these is set. Every sidecar has one of the last two, so a command in the sidecar's
 * container always calls that sidecar, even if the container shares TENURE_URL with the application.
 */
const OVERRIDING_SETTINGS: readonly Key[] = ["httpHost", "httpPort", "service", "groupLease"];
const HTTP_SCHEME = /^http:\/\//iu;
const HOST_AND_PORT = /^(?:(?<name>[^\s/:?#@[\]]+)|\[(?<ipv6>[\da-f:.]+)\])(?::(?<port>\d*))?(?:$|[/?#])/iu;
const MAX_PORT = 65_535;

/** Does not validate other settings, so that commands work even if those are invalid. */
export function sidecarAddress(env: Environment): SidecarAddress {
  const { given } = readEnvironment(env);
  const url = env["TENURE_URL"]?.trim() ?? "";
  if (url !== "" && !OVERRIDING_SETTINGS.some((key) => given.has(key))) return parseUrl(url);
  const { httpHost, httpPort } = VARIABLES;
  const host = given.get("httpHost") ?? httpHost.default.display;
  const port = given.get("httpPort") ?? httpPort.default.display;
  // With port 0 the sidecar chose a free port, which the CLI cannot discover.
  const socketPath = port === "0" ? given.get("httpSocket") : undefined;
  return { target: socketPath === undefined ? { host, port } : { socketPath }, variable: httpPort.name };
}

/** As in the client libraries, the path is ignored, and the default port is 4040, or 80 if the URL has a scheme. */
function parseUrl(url: string): SidecarAddress {
  const hasScheme = HTTP_SCHEME.test(url);
  const { name, ipv6, port: digits } = HOST_AND_PORT.exec(url.replace(HTTP_SCHEME, ""))?.groups ?? {};
  const host = name ?? ipv6;
  const port = digits || (hasScheme ? "80" : VARIABLES.httpPort.default.display);
  if (host === undefined || (!hasScheme && url.includes(":/")) || Number(port) < 1 || Number(port) > MAX_PORT) {
    const message = `TENURE_URL is ${JSON.stringify(url)}; expected an address such as http://127.0.0.1:4040`;
    throw new TenureError("sidecar_unreachable", message);
  }
  return { target: { host, port }, variable: "TENURE_URL" };
}
