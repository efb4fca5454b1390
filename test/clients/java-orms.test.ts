/** Runs the Java fence with the ORMs that the gate leaves out. docs/guides/fencing-recipes.md names the versions. */
import { describe, it, onTestFinished } from "vitest";
import { Postgres } from "../process/support/postgres.ts";
import { DEFAULT_FRAMEWORKS, expectTestsToPass, missing, springWithHibernate } from "./fence/java-cases.ts";

const HIBERNATE_CLASSES = ["SpringFenceTest", "SpringTransactionTest"];
const ECLIPSELINK = "org.eclipse.persistence:org.eclipse.persistence.jpa:5.0.2";

describe.skipIf(missing !== null)("the Java fence (needs javac, mvn and the databases)", () => {
  it.for([
    ["the oldest Hibernate", HIBERNATE_CLASSES, springWithHibernate("6.2.19", "6.6.59.Final")],
    ["the oldest Hibernate 7", HIBERNATE_CLASSES, springWithHibernate("7.0.8", "7.1.8.Final")],
    ["the newest Hibernate", HIBERNATE_CLASSES, springWithHibernate("7.1.1", "8.0.0.CR2")],
    ["EclipseLink", ["EclipseLinkTest"], [...DEFAULT_FRAMEWORKS, ECLIPSELINK]],
  ] as const)("works with %s", async ([, classes, frameworks]) => {
    const postgres = await Postgres.start();
    onTestFinished(() => postgres.stop());
    await expectTestsToPass(classes, postgres, undefined, frameworks);
  });
});
