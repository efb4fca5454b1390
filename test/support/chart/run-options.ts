/** Reads the options of tenure-run from a container, as tenure-run receives them from the kubelet. */
import { at } from "./helm.ts";

/** Text with every character that needs escaping in YAML, in JSON or for the kubelet. */
export const AWKWARD_TEXT = `test "$(cat 'a b')" = $$HOME$ \\n\\ && echo é: {<#>}\t\r\n`;

export function optionsOf(container: unknown): readonly string[] {
  const command = at(container, "command") as readonly string[];
  const expand = (argument: string): string =>
    argument.replaceAll(/\$\$|\$\([^)]*\)/gu, (match) => (match === "$$" ? "$" : "(expanded)"));
  return command.slice(1, command.indexOf("--")).map(expand);
}

/** Returns the probes in the options, under the names that they have in a container. */
export function probesOf(container: unknown): Readonly<Record<string, unknown>> {
  const probes = optionsOf(container).flatMap((option): [string, unknown][] => {
    const [, kind, json] = /^--(\w+)-probe=(.*)$/su.exec(option) ?? [];
    return json === undefined ? [] : [[`${kind}Probe`, JSON.parse(json)]];
  });
  return Object.fromEntries(probes);
}
