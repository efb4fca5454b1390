const DEFAULT_ADDRESS = "http://127.0.0.1:4040";
const HTTP_SCHEME = /^http:\/\//iu;
const HOST_AND_PORT = /^([^\s/:?#[\]]+|\[[\da-f:.]+\])(?::(\d*))?(?:$|[/?#])/iu;

/**
 * Normalizes the address of a sidecar to `http://HOST:PORT`, and throws if it can never work. The path is ignored. The
 * default port is 4040, or 80 if the address has a scheme.
 */
export function parseAddress(input = ""): string {
  const address = input.trim() || DEFAULT_ADDRESS;
  const invalid = (problem: string): TypeError =>
    new TypeError(`tenure: ${JSON.stringify(address)} ${problem}; expected an address such as ${DEFAULT_ADDRESS}`);
  const hasScheme = HTTP_SCHEME.test(address);
  if (!hasScheme && address.includes(":/")) throw invalid("does not use the http scheme");
  const [, host, port] = HOST_AND_PORT.exec(address.replace(HTTP_SCHEME, "")) ?? [];
  if (host === undefined) throw invalid("has no valid host and port");
  const portNumber = Number(port || (hasScheme ? "80" : "4040"));
  if (portNumber < 1 || portNumber > 65_535) throw invalid("has no port from 1 to 65535");
  const url = `http://${host}:${portNumber}`;
  if (!URL.canParse(url)) throw invalid("has no valid host and port");
  return url;
}
