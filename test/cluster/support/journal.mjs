/** Logs the reports of the applications, so that the reports outlive their pods. */
import { createSocket } from "node:dgram";

createSocket("udp4")
  .on("message", (line) => console.log(String(line)))
  .bind(9999);
