// Runs the same saga of three POST requests on Weir, Restate and Temporal: node saga.mjs [SYSTEM...]
import assert from "node:assert/strict";
import { join } from "node:path";
import { bin, freePort, here, post, System, startAPI, startWeir, whenReady } from "./rig.mjs";

const { ROUNDS = 3, DURATION = 20, CLIENTS = 200 } = process.env;
const api = `http://127.0.0.1:${(await startAPI()).port}`;

/** @type {Record<string, (system: System) => Promise<(n: number) => Promise<number>>>} */
const systems = {
  async weir(system) {
    const run = await startWeir(system, api, join(here, "testdata/flow.ts"));
    return (n) => run(`s${n}`, "saga", n);
  },
  async restate(system) {
    const [ingress, admin, node, service] = (await Promise.all([1, 2, 3, 4].map(freePort))).map((port) => `127.0.0.1:${port}`);
    system.spawn(
      join(here, `node_modules/@restatedev/restate-server-linux-${process.arch}/bin/restate-server`),
      ["--base-dir", system.directory, "--listen-mode", "tcp", "--bind-address", node, "--advertised-address", `http://${node}`, "--log-filter", "error"],
      { RESTATE_DISABLE_TELEMETRY: "true", RESTATE_INGRESS__BIND_ADDRESS: ingress, RESTATE_ADMIN__BIND_ADDRESS: admin },
    );
    system.spawn("node", [join(here, "restate.mjs"), service.split(":")[1], api], { RESTATE_LOGGING: "ERROR" });
    await whenReady(() => post(`http://${admin}/deployments`, { uri: `http://${service}` }));
    return (n) => post(`http://${ingress}/saga/s${n}/run`, n);
  },
  async temporal(system) {
    const { Client, Connection } = await import("@temporalio/client");
    const port = await freePort();
    system.spawn(join(bin, "temporal/bin/temporal"), ["server", "start-dev", "--headless", "--ip", "127.0.0.1", "--port", port, "--log-level", "error"]);
    const client = new Client({ connection: await whenReady(() => Connection.connect({ address: `127.0.0.1:${port}` })) });
    system.spawn("node", [join(here, "temporal.mjs"), port, api]);
    return (n) => client.workflow.execute("saga", { workflowId: `s${n}`, taskQueue: "sagas", args: [n] });
  },
};

for (let round = 0; round < Number(ROUNDS); round++) {
  for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(systems)) {
    const system = new System();
    try {
      const saga = await systems[name](system);
      let started = 0;
      /** Keeps all clients busy for a while, and waits for their last sagas. @param {number} seconds */
      const load = async (seconds) => {
        const [first, cpu, time] = [started, system.cpuSeconds(), performance.now()];
        const client = async () => {
          while (performance.now() - time < 1000 * seconds) {
            const n = ++started;
            assert.equal(await saga(n), n + 3);
          }
        };
        await Promise.all(Array.from({ length: Number(CLIENTS) }, client));
        return [(started - first) / (system.cpuSeconds() - cpu), (1000 * (started - first)) / (performance.now() - time)].map(Math.round);
      };
      await whenReady(() => saga(++started));
      await load(Number(DURATION) / 3);
      const [perCPU, perSecond] = await load(Number(DURATION));
      console.log(`${name.padEnd(9)} ${perCPU} sagas per CPU second, ${perSecond} per second`);
    } finally {
      await system.stop();
    }
  }
}
process.exit();
