/**
 * Content negotiation for `/metrics`. A scraper that explicitly prefers OpenMetrics 1.0.0 receives it; every other
 * client receives the Prometheus text format. prom-client's own OpenMetrics output is not used, because rendering it
 * removes `_total` from the counters themselves, which renames them in every later scrape of the text format.
 */
import { Registry } from "prom-client";

const OPEN_METRICS_TYPE = "application/openmetrics-text";

export interface MetricsText {
  readonly contentType: string;
  readonly body: string;
}

/** Converts `text` from the Prometheus text format to the format that `accept` prefers. The samples are unchanged. */
export function negotiateFormat(accept: string, text: string): MetricsText {
  if (!prefersOpenMetrics(accept)) return { contentType: Registry.PROMETHEUS_CONTENT_TYPE, body: text };
  // In OpenMetrics, the name of a counter family has no `_total` suffix, and empty lines are not allowed.
  const families = text.replaceAll(/^(# (?:HELP|TYPE) \w+)_total /gmu, "$1 ").replaceAll(/\n{2,}/gu, "\n");
  return { contentType: Registry.OPENMETRICS_CONTENT_TYPE, body: `${families.trimEnd()}\n# EOF\n` };
}

/** Whether `accept` ranks OpenMetrics 1.0.0 at least as high as plain text (RFC 9110, 12.5.1). */
function prefersOpenMetrics(accept: string): boolean {
  const best = { openMetrics: 0, text: 0 };
  for (const range of accept.toLowerCase().split(",")) {
    const [type, ...parameters] = range.split(";").map((part) => part.trim());
    const valueOf = (name: string): string | undefined =>
      parameters.find((parameter) => parameter.startsWith(name))?.slice(name.length);
    const quality = Number(valueOf("q=") ?? 1) || 0;
    const isSupportedVersion = (valueOf("version=") ?? "1.0.0") === "1.0.0";
    if (type === OPEN_METRICS_TYPE && isSupportedVersion) best.openMetrics = Math.max(best.openMetrics, quality);
    else if (type === "text/plain") best.text = Math.max(best.text, quality);
  }
  return best.openMetrics > 0 && best.openMetrics >= best.text;
}
