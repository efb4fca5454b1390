import { describe, expect, it } from "vitest";
import { AddressBook, MAX_KNOWN_PEERS } from "../../../../src/adapters/transport/address-book.ts";
import { peerAt } from "../../../support/transport-recorder.ts";

const at = (end: number) => ({ host: `10.0.0.${end}`, port: 7400 });
const memberAt = (end: number) => peerAt("app-1", end, `10.0.0.${end}:7400`);

describe("AddressBook", () => {
  it("returns the observed, advertised and configured addresses in that order, without duplicates", () => {
    const book = new AddressBook();
    expect(book.addressesOf("app-1", [memberAt(1), peerAt("app-2", 9)])).toEqual([at(1)]);
    book.record(memberAt(2), at(2));
    book.record(memberAt(4), at(3));
    expect(book.addressesOf("app-1", [memberAt(1), memberAt(3)])).toEqual([at(3), at(4), at(1)]);
    expect(book.addressesOf("app-2", [])).toEqual([]);
  });

  it("reports the advertised host, not the one from which the peer connected", () => {
    const book = new AddressBook();
    book.record(memberAt(4), at(3));
    expect([book.advertisedHostOf("app-1"), book.advertisedHostOf("app-2")]).toEqual(["10.0.0.4", null]);
  });

  it("skips missing and invalid addresses", () => {
    const { id, name } = memberAt(1);
    expect(new AddressBook().addressesOf("app-1", [{ id, name }, peerAt("app-1", 2, "app-1:7400")])).toEqual([]);
  });

  it("evicts the least recently seen peer when it is full", () => {
    const book = new AddressBook();
    for (let nth = 0; nth < MAX_KNOWN_PEERS; nth += 1) book.record(peerAt(`app-${nth}`, nth), at(1));
    book.record(peerAt("app-0", 1), at(2));
    book.record(peerAt("other", 1), at(3));
    expect(["app-0", "app-1", "app-2"].map((name) => book.addressesOf(name, []).length)).toEqual([2, 0, 2]);
  });
});
