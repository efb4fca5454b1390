/** Selects the versions of controller-runtime and client-go against which the tests build clients/go/controller. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

const MODFILE = join(import.meta.dirname, "controller-runtime.mod");

/** A flag for go commands that run in clients/go/controller. */
export const MODFILE_FLAG = `-modfile=${MODFILE}`;

/** The argument for `go get` that selects the same version in another module. */
export const CONTROLLER_RUNTIME = (
  /sigs\.k8s\.io\/controller-runtime v\S+/u.exec(readFileSync(MODFILE, "utf8"))?.[0] ?? ""
).replace(" ", "@");
