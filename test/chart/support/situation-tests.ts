/** Turns the cells of situations.ts into tests. */
import { expect, it } from "vitest";
import { messageOf } from "../../../src/base/errors.ts";
import { isRecord } from "../../../src/base/json.ts";
import { type Application, deploy, type Deployed, POLICY_ROUTE, type Route, ROUTES, type Site } from "./routes.ts";
import { type Situation, SITUATIONS, type Verdict } from "./situations.ts";

function merged(base: unknown, change: unknown): unknown {
  if (!isRecord(base) || !isRecord(change)) return change;
  const entries = Object.entries(change).map(([key, value]) => [key, merged(base[key], value)]);
  return { ...base, ...Object.fromEntries(entries) };
}

async function check(
  situation: Situation,
  route: Route,
  verdict: Verdict,
  newSite: () => Promise<Site>,
): Promise<void> {
  const { app, isRight } = situation;
  const prepare = async (): Promise<{ readonly site: Site; readonly before: Deployed | undefined }> => {
    const site = await newSite();
    return { site, before: situation.before && (await deploy(route, situation.before, site)) };
  };

  if (verdict.kind !== "refuses") {
    const { site, before } = await prepare();
    return expect(isRight(await deploy(route, app, site), app, before)).toBe(verdict.kind === "works");
  }

  expect(verdict.remedies).not.toEqual([]);
  for (const remedy of verdict.remedies) {
    const { site, before } = await prepare();
    const message = await deploy(route, app, site).then(() => "no refusal", messageOf);
    expect(message).toContain(verdict.complaint);
    const remedied = merged(app, remedy(message)) as Application;
    expect(isRight(await deploy(route, remedied, site), remedied, before)).toBe(true);
  }
}

/** Upgrades and the admission policy need an API server. The other cells are tested without one. */
export function testSituations(hasServer: boolean, newSite: () => Promise<Site>): void {
  const cells = SITUATIONS.flatMap((situation) =>
    (Object.keys(ROUTES) as Route[])
      .filter((route) => hasServer === (route === POLICY_ROUTE || situation.before !== undefined))
      .map((route) => [situation.title, route, situation.verdicts[route].kind, situation] as const),
  );
  it.each(cells.filter(([, , kind]) => kind !== "does not apply"))("%s: %s %s", async (_, route, __, situation) => {
    await check(situation, route, situation.verdicts[route], newSite);
  });
}
