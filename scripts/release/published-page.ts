/** Replaces the instructions for installing from a clone in the README of a published package. */

const FROM_CLONE = /<!-- once published: (?<command>.+?) -->\n[^]*?<!-- end -->/gu;

export function asPublished(page: string): string {
  return page.replaceAll(FROM_CLONE, "```sh\n$<command>\n```");
}
