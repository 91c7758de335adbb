// Lets Node.js run scripts as weir does, by deriving columns from types.
// Usage: node --import weir/typescript
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { registerHooks, setSourceMapsSupport } from "node:module"
import { fileURLToPath } from "node:url"

setSourceMapsSupport(true, { nodeModules: true })
registerHooks({
  load(url, context, next) {
    if (!url.startsWith("file:") || !url.endsWith(".ts")) return next(url, context)
    const file = fileURLToPath(url)
    if (!/\b(keyed|map|filter)</.test(readFileSync(file, "utf8"))) return next(url, context)
    const { status, stdout, stderr, error } = spawnSync("weir", ["module", "code", file], { encoding: "utf8", maxBuffer: 1 << 28 })
    if (error) throw new Error(`deriving columns from the types of ${file} requires weir in the PATH: ${error.message}`)
    if (status) throw new SyntaxError(stderr.trim())
    return { format: "module", source: stdout, shortCircuit: true }
  },
})
