// Measures the server's CPU time per workflow, by its length: node steps.mjs [LANGUAGE...]
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { here, System, startAPI, startWeir } from "./rig.mjs";

const api = `http://127.0.0.1:${(await startAPI()).port}`;

/** @type {[kind: string, n: number, result: number, repetitions: number][]} */
const cases = [
  ["calls", 25, 25, 100],
  ["calls", 250, 250, 20],
  ["calls", 500, 500, 10],
  ["calls", 5000, 5000, 2],
  ["agent", 100, 400_000, 1],
  ["fan", 10_000, (10_000 * 10_001) / 2, 1],
];

for (const language of process.argv.length > 2 ? process.argv.slice(2) : ["py", "ts", "go"]) {
  const system = new System();
  try {
    let module = join(here, `testdata/flow.${language}`);
    if (language === "go") {
      module = join(system.directory, "flow.wasm");
      const env = { ...process.env, GOOS: "wasip1", GOARCH: "wasm" };
      execFileSync("go", ["build", "-buildmode=c-shared", "-o", module, "."], { cwd: join(here, "testdata/go"), env });
    }
    const run = await startWeir(system, api, module);
    await run("warm-up", "calls", 100);
    for (const [kind, n, result, repetitions] of cases) {
      const before = system.cpuSeconds();
      for (let i = 0; i < repetitions; i++) assert.equal(await run(`${kind}-${n}-${i}`, kind, n), result);
      console.log(`${language} ${kind} ${n}: ${((1000 * (system.cpuSeconds() - before)) / repetitions).toFixed(1)} ms of CPU time`);
    }
  } finally {
    await system.stop();
  }
}
