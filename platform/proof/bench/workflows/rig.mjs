// Servers and their CPU time.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { Agent, createServer, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

export const here = import.meta.dirname;
export const bin = join(here, "../../../../bin");
const agent = new Agent({ keepAlive: true });

/** @param {string} url @param {unknown} value @returns {Promise<any>} */
export function post(url, value) {
  return new Promise((resolve, reject) => {
    const sent = request(url, { agent, method: "POST", headers: { "content-type": "application/json" } }, (response) => {
      let text = "";
      response.on("data", (chunk) => (text += chunk));
      response.on("end", () => (Number(response.statusCode) < 300 ? resolve(JSON.parse(text)) : reject(new Error(`${url}: ${text}`))));
    });
    sent.on("error", reject).end(JSON.stringify(value));
  });
}

/** Serves the API that all workflows call: /add increments a number, and /chat returns 4 kB. */
export async function startAPI() {
  const server = createServer({ keepAliveTimeout: 600_000 }, (r, response) => {
    let text = "";
    r.on("data", (chunk) => (text += chunk));
    r.on("end", () => response.end(r.url === "/chat" ? "x".repeat(4000) : String(Number(text) + 1)));
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return { server, port: /** @type {import("node:net").AddressInfo} */ (server.address()).port };
}

export async function freePort() {
  const { server, port } = await startAPI();
  await once(server.close(), "close");
  return port;
}

/** Retries for about a minute. @template T @param {() => T | Promise<T>} attempt @returns {Promise<T>} */
export async function whenReady(attempt) {
  for (const deadline = Date.now() + 60_000; ; await setTimeout(200)) {
    try {
      return await attempt();
    } catch (e) {
      if (Date.now() > deadline) throw e;
    }
  }
}

/** The processes of one system under test. */
export class System {
  directory = mkdtempSync(join(tmpdir(), "weir-bench-workflows-"));
  /** @type {import("node:child_process").ChildProcess[]} */
  processes = [];

  /** @param {string} command @param {(string | number)[]} args @param {Record<string, string>} [env] */
  spawn(command, args, env) {
    this.processes.push(spawn(command, args.map(String), { env: { ...process.env, ...env }, stdio: "ignore" }));
  }

  cpuSeconds() {
    const fields = this.processes.map(({ pid }) => readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" "));
    return fields.reduce((sum, f) => sum + Number(f[11]) + Number(f[12]), 0) / 100;
  }

  async stop() {
    await Promise.all(this.processes.map((p) => p.kill("SIGKILL") && once(p, "exit")));
    rmSync(this.directory, { recursive: true });
  }
}

/**
 * Starts Weir with default settings, and returns a function that runs a workflow to its committed result.
 * @param {System} system @param {string} api @param {string} module
 * @returns {Promise<(id: string, kind: string, n: number) => Promise<number>>}
 */
export async function startWeir(system, api, module) {
  const weir = process.env.WEIR ?? join(bin, "weir");
  const address = `127.0.0.1:${await freePort()}`;
  const runtimes = { WEIR_PYTHON: join(bin, "python.wasm"), WEIR_JAVASCRIPT: join(bin, "javascript.wasm") };
  /** @param {string[]} args */
  const run = (...args) => execFileSync(weir, args, { env: { ...runtimes, ...process.env, WEIR_SERVER: `http://${address}` }, stdio: "pipe" });
  system.spawn(weir, ["server", "--data-dir", join(system.directory, "data"), "--listen", address]);
  await whenReady(() => run("topic", "list"));
  const file = join(system.directory, "pipeline.yaml");
  const functions = { types: ["bench/flow", "bench/increment"] };
  writeFileSync(file, JSON.stringify({ pipeline: "bench", module, endpoints: { api: { url: api } }, functions }));
  run("pipeline", "apply", file);
  return async (id, kind, n) => {
    const status = await post(`http://${address}/v1/workflows/bench/flow/${id}/start?wait=2m`, { kind, n });
    if (status.state !== "completed") throw new Error(`${run("function", "workflow", "describe", `bench/flow/${id}`, "--steps", "3")}`);
    return status.result.n;
  };
}
