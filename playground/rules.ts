/** The protocol rules that captions refer to. The build extracts their text from the documentation. */

export interface Rule {
  readonly title: string;
  readonly text: string;
  /** The page that states the rule, relative to `docs`. */
  readonly page: string;
}

declare const RULES: Readonly<Record<string, Rule>>;

export function ruleOf(name: string): Rule | null {
  return RULES[name] ?? null;
}
