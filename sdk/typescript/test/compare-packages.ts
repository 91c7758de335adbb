// Installs popular packages, and compares a typical use of each inside and outside the sandbox: go tool task test:libraries.
import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"

const bin = join(import.meta.dirname, "../../../bin")
const project = join(bin, "javascript-packages")

/** An expression for each package, in which m is its module. */
const USES = {
  "@noble/hashes/sha2.js": "[...m.sha256(new TextEncoder().encode('é'))]",
  ajv: "new m.Ajv().validate({ type: 'integer' }, 1.5)",
  "big.js": "m.default('0.1').plus('0.2').toString()",
  "change-case": "m.camelCase('Hello wörld')",
  "csv-parse/sync": "m.parse('a,b\\n1,\"é,c\"', { columns: true })",
  "currency.js": "m.default(1234.5).multiply(1.1).format()",
  "date-fns": "m.format(m.addMonths(new Date('2026-01-31T12:00Z'), 1), 'PPP')",
  "date-fns-tz": "m.formatInTimeZone(new Date('2026-07-01T00:30Z'), 'America/New_York', 'yyyy-MM-dd HH:mm XXX zzz')",
  dayjs: "m.default('2026-01-31').add(1, 'month').format('YYYY-MM-DD')",
  "decimal.js": "new m.default(2).sqrt().toString()",
  fflate: "m.strFromU8(m.gunzipSync(m.gzipSync(m.strToU8('é'))))",
  "fast-xml-parser": "new m.XMLParser().parse('<a><b>1</b></a>')",
  immer: "m.produce({ a: [1] }, (d) => void d.a.push(2))",
  joi: "['a@b.com', 'a'].map((s) => m.default.string().email({ tlds: false }).validate(s).error?.message)",
  "js-base64": "m.decode(m.encode('é😀'))",
  "js-yaml": "m.load('a: [1, 2026-01-02]')",
  "lodash-es": "m.groupBy([1.2, 1.7, 2], Math.floor)",
  luxon: "m.DateTime.fromISO('2026-03-29T00:30Z').setZone('Europe/Oslo').plus({ hours: 1 }).toFormat('cccc yyyy-MM-dd HH:mm ZZ')",
  marked: "m.parse('# a *b*')",
  papaparse: "m.default.parse('a,\"b,c\"').data",
  "query-string": "m.default.parse('a=1&a=%C3%A9')",
  ramda: "m.uniq([1, 1, 2])",
  semver: "m.default.satisfies('1.10.0', '^1.9')",
  "ua-parser-js": "m.UAParser('Mozilla/5.0 Firefox/120.0').browser",
  uuid: "m.v5('example.com', m.v5.DNS)",
  valibot: "['https://a.b', 'a.b'].map((s) => m.is(m.pipe(m.string(), m.url()), s))",
  zod: "['https://a.b/c', 'a.b', 'YQ=='].map((s) => [m.url().safeParse(s).success, m.base64().safeParse(s).success])",
}

const options = { cwd: project, encoding: "utf8", env: { ...process.env, TZ: "UTC" } } as const
mkdirSync(project, { recursive: true })
const packages = Object.keys(USES)
  .map((path) => path.replace(/\/(sync|\w+\.js)$/, ""))
  .map((name) => (name === "query-string" ? `${name}@9` : name)) // version 10 uses the regular expression flag v
execFileSync("npm", ["install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", project, ...packages])
copyFileSync(join(import.meta.dirname, "projects/web/pipeline.yaml"), join(project, "pipeline.yaml"))
writeFileSync(join(project, "input.jsonl"), '{"name":""}\n')

for (const [path, use] of Object.entries(USES)) {
  test(path, () => {
    const header = `import * as m from "${path}"; const result = () => JSON.stringify(${use})\n`
    const want = execFileSync(process.execPath, ["--input-type=module", "-e", `${header}console.log(result())`], options).trim()
    const declaration = 'export const evaluate = map({ in: { name: "utf8" }, out: { json: "utf8" } }, () => ({ json: result() }))'
    writeFileSync(join(project, "web.ts"), `${header}import { map } from "weir"\n${declaration}`)
    const outputs = ["--output", "results=results.jsonl", "--output", "dead_letters=failed.jsonl"]
    execFileSync(join(bin, "weir"), ["run", "pipeline.yaml", "--input", "input.jsonl", ...outputs], options)
    assert.equal(readFileSync(join(project, "failed.jsonl"), "utf8"), "")
    assert.equal(JSON.parse(readFileSync(join(project, "results.jsonl"), "utf8")).json, want)
  })
}
