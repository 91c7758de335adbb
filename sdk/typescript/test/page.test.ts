// Runs the steps of docs/functions/typescript.md in a shell, exactly as written.
import assert from "node:assert/strict"
import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { after, test } from "node:test"
import { freePort } from "./ports.ts"

const root = join(import.meta.dirname, "../../.."),
  bin = join(root, "bin")
const missing = !existsSync(join(bin, "weir")) || !existsSync(join(root, "sdk/typescript/javascript.wasm"))
const skip = missing && !process.env.CI && "no bin/weir, or no engine in the package; make them by: go tool task build typescript"

const work = mkdtempSync(join(tmpdir(), "weir-"))
let dev: ChildProcess | undefined
after(async () => {
  if (dev?.kill("SIGINT")) await new Promise((resolve) => dev?.on("exit", resolve))
  rmSync(work, { recursive: true })
})

test("the documented steps work", { skip, timeout: 600_000 }, async () => {
  const page = readFileSync(join(root, "docs/functions/typescript.md"), "utf8")
  const steps = [...page.matchAll(/^ {4}(\S.*?)(?: +#.*)?$/gm)].map(([, step]) => step ?? "")
  const port = await freePort()
  const env = {
    ...process.env,
    PATH: [bin, process.env.PATH].join(delimiter),
    WEIR_SERVER: `http://127.0.0.1:${port}`,
    npm_config_prefix: work, // the destination of --global
    npm_config_offline: "true",
    WEIR_NO_DOWNLOAD: "1",
    NODE_TEST_CONTEXT: undefined, // npm test is a separate run
  }
  let cwd = work
  const sh = (step: string) => {
    const done = spawnSync("sh", ["-c", step.replace("DIR/", `${root}/`)], { cwd, env, encoding: "utf8" })
    assert.equal(done.status, 0, `${step}\n${done.stdout}${done.stderr}`)
    return done.stdout
  }
  const next = () => steps.shift() ?? ""

  sh("npm install --global DIR/sdk/typescript") // provides the runtime, so that the test does not build it
  assert.match(steps[0] ?? "", /^weir init /)
  sh(next())
  assert.equal(next(), "cd clicks")
  cwd = join(work, "clicks")
  assert.match(sh(next()), /^ok {4}first/)

  const [command, ...args] = next().replace("127.0.0.1:7070", `127.0.0.1:${port}`).split(" ")
  assert.equal(`${command} ${args[0]}`, "weir dev")
  let said = ""
  dev = spawn(join(bin, "weir"), args, { cwd, env, stdio: ["ignore", "pipe", "pipe"] })
  for (const out of [dev.stdout, dev.stderr]) out?.on("data", (data) => (said += data))
  const shows = async (text: string) => {
    while (!said.includes(text)) {
      assert.equal(dev?.exitCode, null, said)
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }
  await shows("ready ")
  const publish = next()
  sh(publish)
  assert.ok(page.includes('`counts {"user":"ann","clicks":1}`'))
  await shows('counts {"user":"ann","clicks":1}')
  const [, before, instead] = /Change `(.*?)` to `(.*?)` and save/.exec(page) ?? []
  assert.ok(before && instead)
  const script = readFileSync(join(cwd, "clicks.ts"), "utf8")
  assert.ok(script.includes(before))
  writeFileSync(join(cwd, "clicks.ts"), script.replace(before, instead))
  await shows("revision 2")
  sh(publish) // the old function may still handle it
  sh(publish)
  await shows('counts {"user":"ann","clicks":1')

  writeFileSync(join(cwd, "clicks.ts"), script)
  assert.equal(steps[0], "npm test")
  assert.match(sh(next()), /pass 1/)
  assert.deepEqual(steps, [])
})
