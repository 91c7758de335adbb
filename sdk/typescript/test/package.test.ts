// npm installs Git packages only from the root of a repository, so the root also has a package.json.
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"

const here = join(import.meta.dirname, "..")
const manifest = (folder: string) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))

test("npm installs this package from Git", () => {
  const own = manifest(here)
  const root = manifest(join(here, "../.."))
  for (const field of ["name", "version", "engines"]) assert.deepEqual(root[field], own[field])
  assert.equal(JSON.stringify(root.exports).replaceAll("./sdk/typescript/", "./"), JSON.stringify(own.exports))
})
