/** Formats and parses the `host:port` addresses that members advertise, such as 10.0.0.7:7400 or [fd00::7]:7400. */

export interface HostPort {
  /** An IPv4 or IPv6 address, without brackets. */
  readonly host: string;
  readonly port: number;
}

const IPV4 = String.raw`\d{1,3}(?:\.\d{1,3}){3}`;
const IPV6 = "[0-9A-Fa-f:.]{2,45}";
const HOST_PORT = new RegExp(String.raw`^(?:(?<v4>${IPV4})|\[(?<v6>${IPV6})\]):(?<port>[1-9]\d{0,4})$`);

export function hostPort({ host, port }: HostPort): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns null unless `text` is an IPv4 address or a bracketed IPv6 address, followed by a valid port. */
export function parseHostPort(text: string): HostPort | null {
  const { v4, v6, port } = HOST_PORT.exec(text)?.groups ?? {};
  const host = v4 ?? v6;
  return host === undefined || Number(port) > 65_535 ? null : { host, port: Number(port) };
}
