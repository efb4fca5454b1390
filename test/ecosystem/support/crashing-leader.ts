/** An application whose process dies a second after each election. shop.ts bundles it with the client library. */
import { elect } from "../../../clients/typescript/src/index.ts";

elect({
  onElected: () => void setTimeout(() => process.exit(1), 1_000),
  onRevoked: () => {},
});
