/** A private S3 server for a test, on a loopback port, with one bucket that accepts unsigned requests. */
import { execFile, spawn } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { promisify } from "node:util";
import { pathOf } from "../../../scripts/tools.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { waitFor } from "../../support/timeout.ts";
import { freePort } from "./free-port.ts";

const POLICY = JSON.stringify({
  Version: "2012-10-17",
  Statement: [
    { Effect: "Allow", Principal: "*", Action: "s3:*", Resource: ["arn:aws:s3:::test", "arn:aws:s3:::test/*"] },
  ],
});

export interface Minio {
  readonly bucketUrl: string;
  readonly stop: () => Promise<void>;
}

export async function startMinio(): Promise<Minio> {
  const { path, remove } = await createTemporaryDirectory();
  const address = `127.0.0.1:${await freePort()}`;
  const password = randomUUID();
  // Without MINIO_UPDATE, the server would check the internet for a newer version.
  const env = {
    HOME: path,
    MINIO_ROOT_USER: "test",
    MINIO_ROOT_PASSWORD: password,
    MINIO_UPDATE: "off",
    MINIO_BROWSER: "off",
  };
  const server = spawn(pathOf("minio"), ["server", `--address=${address}`, `${path}/data`], { env, stdio: "ignore" });
  const exited = once(server, "exit");
  const stop = async (): Promise<void> => {
    server.kill("SIGKILL");
    await exited;
    await remove();
  };
  const put = async (url: string, body: string): Promise<unknown> => {
    const hash = `x-amz-content-sha256: ${createHash("sha256").update(body).digest("hex")}`;
    const signing = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", `test:${password}`, "--header", hash];
    return promisify(execFile)("curl", ["-fsS", "--noproxy", "*", "-XPUT", ...signing, "--data-binary", body, url]);
  };
  const bucketUrl = `http://${address}/test`;
  try {
    await waitFor(() => put(bucketUrl, ""));
    await put(`${bucketUrl}?policy=`, POLICY);
  } catch (error) {
    await stop();
    throw error;
  }
  return { bucketUrl, stop };
}
