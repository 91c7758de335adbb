// Lets Node.js run scripts as weir does: it derives columns from types, and strips types for versions before 22.18.
// Usage: node --import weir/typescript
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { register } from "node:module"
import { fileURLToPath } from "node:url"
import { isMainThread } from "node:worker_threads"

// Node.js loads this file again in a separate thread, where it calls load().
if (isMainThread) {
  process.setSourceMapsEnabled(true)
  register(import.meta.url)
}

/**
 * The hook that Node.js calls for each module.
 * @param {string} url @param {unknown} context @param {(url: string, context: unknown) => unknown} next
 */
export function load(url, context, next) {
  if (!url.startsWith("file:") || !url.endsWith(".ts")) return next(url, context)
  if (process.features.typescript && !/\b(keyed|map|filter)</.test(readFileSync(fileURLToPath(url), "utf8"))) return next(url, context)
  const { status, stdout, stderr, error } = spawnSync("weir", ["module", "code", fileURLToPath(url)], {
    encoding: "utf8",
    maxBuffer: 1 << 28,
  })
  if (error) throw new Error(`Node.js ${process.version} needs weir in the PATH to run ${fileURLToPath(url)}: ${error.message}`)
  if (status) throw new SyntaxError(stderr.trim())
  return { format: "module", source: stdout, shortCircuit: true }
}
