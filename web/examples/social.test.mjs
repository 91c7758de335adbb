// Runs examples/27-social as its README describes, with one browser context per user.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { after, before, test } from 'node:test'
import { freePort } from '../../sdk/typescript/test/ports.ts'
import { accessible, browser, dir, limitMs, page as ann, root, start, stop, url } from '../browser/harness.mjs'

/** @import { Page } from 'playwright-core' */

const cwd = join(root, 'examples', '27-social')
const port = await freePort()
const site = `http://127.0.0.1:${port}`
/** @type {import('node:child_process').ChildProcess | undefined} */
let backend

before(async () => {
  await start('--auth', 'on', '--cors-origin', site, '--nats-max-bytes', '1GiB')
  const env = { ...process.env, WEIR_SERVER: url, PATH: join(root, 'bin') + delimiter + process.env.PATH }
  const WEIR_TOKEN = readFileSync(join(dir, 'data', 'admin.token'), 'utf8').trim()
  const APP_TOKEN = execFileSync('sh', ['setup.sh'], { cwd, env: { ...env, WEIR_TOKEN }, encoding: 'utf8' }).trim()
  const child = spawn('node', ['backend.mjs'], { cwd, env: { ...env, APP_TOKEN, PORT: String(port), SESSION_SECONDS: '20' }, stdio: ['ignore', 'pipe', 'inherit'] })
  backend = child
  await once(child.stdout, 'data', { signal: AbortSignal.timeout(limitMs) })
})

after(async () => {
  backend?.kill()
  await stop()
})

/** @param {Page} page @param {string} label @param {string} text @param {string} [error] */
async function submit(page, label, text, error) {
  const input = page.getByLabel(label)
  await input.fill(text)
  await input.press('Enter')
  if (error) await page.getByRole('alert').getByText(error).waitFor()
  else await page.waitForFunction((node) => /** @type {HTMLInputElement} */ (node).value === '', await input.elementHandle())
}

/** @param {Page} page @param {string} name @param {string} password @param {string} [error] */
async function signIn(page, name, password, error) {
  page.setDefaultTimeout(limitMs)
  await page.goto(site)
  await page.getByLabel('Name').fill(name)
  await submit(page, 'Password', password, error)
}

/** Waits until the timeline contains exactly these posts. @param {Page} page @param {string[]} posts */
function timeline(page, ...posts) {
  return page.waitForFunction(
    (want) => Array.from(document.querySelectorAll('#timeline li'), (li) => `${li.firstChild?.textContent}: ${li.lastChild?.textContent}`).join('\n') === want,
    posts.join('\n'),
  )
}

/** Sends a request from a page, with a new session token. @param {Page} page @param {string} target @param {object} [body] */
function status(page, target, body) {
  return page.evaluate(async ({ target, body }) => {
    const headers = { 'Content-Type': 'application/json' }
    const { token } = await (await fetch('/session', { method: 'POST', headers, body: '{}' })).json()
    return (await fetch(target, { method: body ? 'POST' : 'GET', headers: { ...headers, Authorization: `Bearer ${token}` }, body: JSON.stringify(body) })).status
  }, { target, body })
}

test('timelines are live and moderated', async () => {
  const bob = await browser.newPage()
  await signIn(ann, 'ann', 'password of ann')
  await signIn(bob, 'bob', 'password of bob')
  await submit(bob, 'New post', 'Hello <b>world</b>')
  await submit(ann, 'New post', 'Good morning')
  await timeline(ann, 'ann: Good morning')
  await submit(ann, 'User to follow', 'bob')
  const earlier = ['ann: Good morning', 'bob: Hello <b>world</b>']
  await timeline(ann, ...earlier)

  await ann.waitForResponse(`${site}/session`) // the first session token has expired
  await submit(bob, 'New post', 'FREE MONEY', 'strike 1 of 3')
  await submit(bob, 'New post', 'Lunch?')
  await timeline(ann, 'bob: Lunch?', ...earlier)
  await timeline(bob, 'bob: Lunch?', 'bob: Hello <b>world</b>')
  await accessible('social')
  for (const error of ['strike 2', 'strike 3', 'suspended']) await submit(bob, 'New post', 'free money', error)

  await ann.reload()
  await timeline(ann, 'bob: Lunch?', ...earlier)
  await ann.getByRole('button', { name: 'Unfollow bob' }).click()
  await timeline(ann, 'ann: Good morning')
})

test('a user cannot post as another user, or read their timeline', async () => {
  const eve = await browser.newPage()
  await signIn(eve, 'ann', 'password of eve', 'Wrong password')
  await signIn(eve, 'eve', 'password of eve')
  assert.equal(await status(eve, `${url}/v1/views/timeline/rows?prefix=eve`), 200)
  for (const path of ['views/timeline/rows?prefix=ann', 'views/timeline/rows?key=ann,ann,1', 'views/timeline/changes?prefix=ann', 'topics/posts/records']) {
    assert.equal(await status(eve, `${url}/v1/${path}`), 403, path)
  }
  const post = { author: 'ann', body: 'I am Ann' }
  for (const path of ['topics/posts', 'topics/follows', 'functions/social/moderator/ann', 'sessions', 'sql']) {
    assert.equal(await status(eve, `${url}/v1/${path}`, post), 403, path)
  }
  assert.equal(await status(eve, '/post', post), 200)
  await timeline(eve, 'eve: I am Ann')

  const [cookie] = await eve.context().cookies()
  await eve.context().addCookies([{ ...cookie, value: cookie.value.replace('eve', 'ann') }])
  for (const path of ['/post', '/session']) assert.equal(await status(eve, path, post), 400, path)
})
