/** Every pod runs this scheduler. Every two seconds, one of them writes the report. */
import cron from "node-cron";
// In your project: import { runCoordinator } from "tenure-client";
import { runCoordinator } from "../../clients/typescript/src/index.ts";

const report = ({ date }) => console.log(date.toISOString(), "writes the report");

// [readme]
cron.setRunCoordinator(runCoordinator);
cron.schedule("*/2 * * * * *", report, { name: "report", distributed: true });
// [/readme]
process.once("SIGTERM", () => void cron.shutdown());
