// The worker of the saga on Temporal: node temporal.mjs PORT API
import { join } from "node:path";
import { NativeConnection, Worker } from "@temporalio/worker";
import { here, post } from "./rig.mjs";

const [port, api] = process.argv.slice(2);
const worker = await Worker.create({
  connection: await NativeConnection.connect({ address: `127.0.0.1:${port}` }),
  taskQueue: "sagas",
  workflowsPath: join(here, "testdata/temporal.js"),
  activities: { add: (/** @type {number} */ n) => post(`${api}/add`, n) },
});
await worker.run();
