// What the pages of other sites can do to a server with default settings, and the console's link with a token.
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { after, before, test } from 'node:test'
import { page, run, start, stop, url } from './harness.mjs'

const site = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end('<!doctype html><title>Another site</title>'))
const records = () => run('topic', 'read', 'prices', '--from', 'start', '--until-end')

before(async () => {
  await start()
  await new Promise((listening) => site.listen(0, '127.0.0.1', () => listening(undefined)))
  run('topic', 'create', 'prices')
  await fetch(`${url}/v1/topics/prices`, { method: 'POST', body: '{"cents":900}' })
})
after(async () => {
  await stop()
  site.close()
})

test('a page whose host name resolves to this machine reads nothing', async () => {
  const read = (/** @type {string} */ path) => page.evaluate(async (path) => (await fetch(path)).status, path)
  for (const [host, status] of [['pages.example', 403], ['localhost', 200]]) {
    await page.goto(`http://${host}:${new URL(url).port}/healthz`)
    for (const path of ['/v1/topics/prices/records', '/v1/views', '/metrics', '/debug/pprof/heap']) assert.equal(await read(path), status, `${host}${path}`)
  }
})

test('a page of another site publishes nothing', async () => {
  const { port } = /** @type {import('node:net').AddressInfo} */ (site.address())
  const target = `${url}/v1/topics/prices`
  for (const host of ['pages.example', '127.0.0.1']) {
    await page.goto(`http://${host}:${port}/`)
    await page.evaluate((target) => fetch(target, { method: 'POST', mode: 'no-cors', body: '{"cents":0}' }).then(String, String), target)
    await page.setContent(`<form method="post" enctype="text/plain" action="${target}"><input name='{"cents":0,"x":"' value='"}'><button>Send</button></form>`)
    const [response] = await Promise.all([page.waitForResponse(target), page.getByRole('button').click()])
    assert.equal(response.status(), 403)
    await page.waitForURL(target)
  }
  assert.match(records(), /"cents":900/)
  assert.doesNotMatch(records(), /"cents":0/)
})

test('the console uses the token in its link, and removes it from the address', async () => {
  const call = page.waitForRequest(/weir\.v1\./)
  await page.goto(run('token', 'local', '--console').trim())
  assert.equal((await call).headers().authorization, `Bearer ${run('token', 'local').trim()}`)
  assert.doesNotMatch(page.url(), /token/)
})
