// The server, the browser and the checks that the browser tests share. Each test file has its own server.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { chromium } from 'playwright-core'

export const root = fileURLToPath(new URL('../..', import.meta.url))
const weir = join(root, 'bin', 'weir')
export const runtimes = { WEIR_PYTHON: join(root, 'bin', 'python.wasm'), WEIR_JAVASCRIPT: join(root, 'bin', 'javascript.wasm') }
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
export const dir = mkdtempSync(join(tmpdir(), 'weir-console-'))
export const limitMs = 60_000 // for a machine that has other things to do

let server
export let browser, url, page
export const said = [] // by the browser: errors and refusals of the policy

/** run is a command of the program, as a person would type it. */
export const run = (...args) => execFileSync(weir, ['--server', url, ...args], { cwd: dir, encoding: 'utf8' })

function find(...names) {
  for (const folder of (process.env.PATH ?? '').split(delimiter)) {
    for (const name of names) if (existsSync(join(folder, name))) return join(folder, name)
  }
  throw new Error(`no ${names.join(' or ')} is on the path; Debian: apt-get install chromium`)
}

export async function start(...flags) {
  server = spawn(weir, ['server', '--data-dir', join(dir, 'data'), '--listen', '127.0.0.1:0', ...flags], { stdio: ['ignore', 'pipe', 'ignore'], env: { ...process.env, ...runtimes } })
  for await (const line of server.stdout) {
    url = String(line).match(/http:\S+/)?.[0]
    if (url) break
  }
  browser = await chromium.launch({ executablePath: find('chromium', 'google-chrome', 'chromium-browser'), args: ['--host-resolver-rules=MAP pages.example 127.0.0.1'] })
  page = await browser.newPage({ viewport: { width: 1280, height: 900 } })
  page.setDefaultTimeout(limitMs)
  page.on('pageerror', (err) => said.push(String(err)))
  // That an address holds nothing is an answer, which browsers call an error.
  page.on('console', (m) => m.type() === 'error' && !m.location().url.endsWith('/GetFunctionState') && said.push(`${m.text()} ${m.location().url}`))
}

export async function stop() {
  await browser?.close()
  server?.kill()
  if (server) await new Promise((ended) => server.once('exit', ended))
  rmSync(dir, { recursive: true, force: true })
}

/** accessible holds the page, in both colour schemes, to the rules that a program can check. */
export async function accessible(place) {
  await page.waitForFunction(() => !document.querySelector('.appears')) // what comes into sight has no contrast yet
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme })
    if (process.env.WEIR_SCREENSHOTS) await page.screenshot({ path: join(process.env.WEIR_SCREENSHOTS, `${place.replaceAll(/\W+/g, '-')}-${colorScheme}.png`), fullPage: true })
    await page.evaluate(axe)
    const { violations } = await page.evaluate(() => /** @type {any} */ (window).axe.run({ runOnly: ['wcag2a', 'wcag2aa'] }))
    assert.deepEqual(violations.map((v) => `${v.id}: ${v.nodes.map((n) => n.target).join(', ')}`), [], `${place}, ${colorScheme}`)
  }
}

/** write puts a text in the place of what an editor has. */
export async function write(label, text) {
  await page.getByLabel(label).click()
  await page.keyboard.press('Control+A')
  await page.keyboard.insertText(text)
}
