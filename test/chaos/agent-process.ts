/** The test bed's RPC client for an agent (agent.ts). Pending requests are rejected when the agent exits. */
import type { AgentResponse, AgentCounts, AgentCommand, HttpResult } from "./agent-protocol.ts";
import { HelperProcess } from "./helper-process.ts";

interface PendingRequest {
  readonly resolve: (result: AgentCounts | HttpResult | string | null) => void;
  readonly reject: (error: Error) => void;
}

export class Agent {
  readonly #process: HelperProcess;
  readonly #pending = new Map<number, PendingRequest>();
  #lastId = 0;

  constructor(enter: readonly string[], env: Readonly<Record<string, string>>) {
    this.#process = new HelperProcess({
      script: "agent.ts",
      enter,
      env,
      // agent.ts sends no other message type.
      onMessage: (message) => this.#settle(message as AgentResponse),
      ended: (_signal, stderr) => {
        for (const { reject } of this.#pending.values()) reject(new Error(`the agent exited: ${stderr}`));
        this.#pending.clear();
      },
    });
  }

  async command(command: Exclude<AgentCommand, { do: "counts" | "get" | "certificate" }>): Promise<void> {
    await this.#request(command);
  }

  async counts(): Promise<AgentCounts> {
    return (await this.#request({ do: "counts" })) as AgentCounts;
  }

  async get(port: number, path: string): Promise<HttpResult> {
    return (await this.#request({ do: "get", port, path })) as HttpResult;
  }

  async certificate(host: string, port: number): Promise<string> {
    return (await this.#request({ do: "certificate", host, port })) as string;
  }

  async crash(): Promise<void> {
    await this.#process.crash();
  }

  #request(command: AgentCommand): Promise<AgentCounts | HttpResult | string | null> {
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve, reject) => {
      if (!this.#process.running) return reject(new Error("the agent has exited"));
      this.#pending.set(id, { resolve, reject });
      this.#process.send({ id, command });
    });
  }

  #settle(response: AgentResponse): void {
    const pending = this.#pending.get(response.id);
    this.#pending.delete(response.id);
    if ("error" in response) pending?.reject(new Error(response.error));
    else pending?.resolve(response.result);
  }
}
