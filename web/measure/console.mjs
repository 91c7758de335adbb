// What the console costs who opens it, and the server while it stays open:
//   npm run measure -- http://127.0.0.1:7070 PID-OF-THE-SERVER
// The server should have a pipeline, and nothing to do but to answer (docs/internals/benchmarks.md has the figures).
import { readFileSync } from 'node:fs'
import { chromium } from 'playwright-core'

const [url = 'http://127.0.0.1:7070', pid] = process.argv.slice(2)
const rounds = 15
const tabs = 5
const seconds = 30
const pages = { 'the list of pipelines': '/console/n/default/pipelines', 'the cluster': '/console/cluster' }

const median = (list) => list.toSorted((a, b) => a - b)[list.length >> 1]
const rest = (s) => new Promise((go) => setTimeout(go, s * 1000))

/** used is the processor time of the server, in seconds (Linux counts it in hundredths). */
function used() {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ')
  return (Number(fields[11]) + Number(fields[12])) / 100
}

/** share of a core that the server takes from now on. */
async function share() {
  const before = used()
  await rest(seconds)
  return ((used() - before) / seconds) * 100
}

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium' })
const paints = []
const rows = []
let script = 0
for (let i = 0; i < rounds; i++) {
  const context = await browser.newContext() // nothing is kept from before
  const page = await context.newPage()
  await page.goto(`${url}/console/n/default/pipelines`)
  pages['a pipeline'] = (await page.locator('main tbody a').first().getAttribute('href')) ?? ''
  const seen = await page.evaluate(() => ({
    paint: performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? 0,
    rows: performance.now(),
    script: performance.getEntriesByType('resource').reduce((sum, r) => sum + (r.name.endsWith('.js') ? r.encodedBodySize : 0), 0),
  }))
  paints.push(seen.paint)
  rows.push(seen.rows)
  script = seen.script
  await context.close()
}
console.log(`first paint ${median(paints).toFixed(0)} ms, worst ${Math.max(...paints).toFixed(0)}; the list ${median(rows).toFixed(0)} ms; ${(script / 1000).toFixed(0)} KB of script`)
if (pid) {
  const alone = await share()
  for (const [name, place] of Object.entries(pages)) {
    const contexts = await Promise.all(Array.from({ length: tabs }, () => browser.newContext()))
    for (const c of contexts) await (await c.newPage()).goto(url + place)
    await rest(10)
    console.log(`an open tab of ${name}: ${(((await share()) - alone) / tabs).toFixed(2)} % of a core`)
    for (const c of contexts) await c.close()
  }
}
await browser.close()
