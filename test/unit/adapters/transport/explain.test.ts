import { describe, expect, it } from "vitest";
import { TenureError } from "../../../../src/base/errors.ts";
import { explain } from "../../../../src/adapters/transport/explain.ts";

describe("explain", () => {
  it.each([
    ["ECONNREFUSED", "peer_unreachable", "nothing is listening"],
    ["EHOSTUNREACH", "peer_unreachable", "network policy"],
    ["ESOMETHING", "peer_unreachable", "ESOMETHING"],
    ["CERT_HAS_EXPIRED", "peer_certificate", "cert has expired"],
    ["SELF_SIGNED_CERT_IN_CHAIN", "peer_certificate", "another CA"],
    ["ERR_SSL_WRONG_VERSION_NUMBER", "peer_protocol", "does not use TLS"],
    ["ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION", "peer_protocol", "1.3"],
    ["ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", "peer_certificate", "rejected this node's certificate"],
    ["ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", "peer_certificate", "rejected this node's certificate"],
    ["ERR_SSL_SOMETHING", "peer_unreachable", "ERR_SSL_SOMETHING"],
  ])("maps %s to %s", (code, expected, text) => {
    const cause = explain(Object.assign(new Error("a long text with 4007F0 inside"), { code }));
    expect(cause.code).toBe(expected);
    expect(cause.message).toContain(text);
    expect(cause.message).not.toContain("4007F0");
  });

  it("keeps a TenureError, and uses the message of an error without a code", () => {
    expect(explain(new TenureError("peer_group", "other"))).toMatchObject({
      code: "peer_group",
      message: "other",
    });
    expect(explain(new Error("odd")).message).toBe("odd");
  });
});
