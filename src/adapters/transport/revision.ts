/** The revisions of the peer protocol that this sidecar speaks and accepts. */

/**
 * Every peer ignores unknown fields and kinds, so most additions need no new revision. It increases only if a sender
 * must know that its peer acts on an addition (docs/internals/peer-protocol.md#versions).
 */
export const PROTOCOL_REVISION = 11;
/** The revision of the previous release. A peer with an earlier one is refused like a peer with another protocol. */
export const MIN_PROTOCOL_REVISION = 11;
