// The saga as a Restate workflow: node restate.mjs PORT API
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";
import { post } from "./rig.mjs";

const [port, api] = process.argv.slice(2);

/** @param {restate.WorkflowContext} ctx @param {number} n */
async function run(ctx, n) {
  for (let step = 0; step < 3; step++) n = await ctx.run(() => post(`${api}/add`, n));
  return n;
}

createServer(restate.createEndpointHandler({ services: [restate.workflow({ name: "saga", handlers: { run } })] })).listen(Number(port), "127.0.0.1");
