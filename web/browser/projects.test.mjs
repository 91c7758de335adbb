// The preview and the rollback of a project, in a real browser against a real server.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { accessible, dir, limitMs, page, run, said, start, stop, url } from './harness.mjs'

before(async () => {
  await start()
  run('init', '--lang', 'sql', 'shop')
  run('apply', 'shop')
  writeFileSync(join(dir, 'orders.jsonl'), '{"id":1,"city":"Oslo","amount":3}\n{"id":2,"city":"Oslo","amount":20}\n')
  run('topic', 'publish', 'orders', '--file', 'orders.jsonl')
  const manifest = join(dir, 'shop', 'weir-project.yaml')
  writeFileSync(manifest, readFileSync(manifest, 'utf8').replace('min_amount: 0', 'min_amount: 5').replace('topics:', 'topics:\n  refunds: {}'))
  run('apply', 'shop')
  for (const deadline = Date.now() + limitMs; run('sql', '-o', 'csv', '-e', 'SELECT total FROM revenue') !== 'total\n20.00\n'; await setTimeout(100)) {
    assert.ok(Date.now() < deadline, 'the view does not contain the orders')
  }
})

after(stop)

test('a rollback shows its plan, its rows and its losses, and rebuilds a view', async () => {
  await page.goto(url)
  await page.getByRole('link', { name: 'Projects' }).click()
  await page.getByRole('button', { name: 'Change set 1' }).click()
  await page.getByRole('button', { name: 'Plan a rollback to change set 1' }).click()
  const plan = page.getByRole('region', { name: 'Plan of the rollback' })
  await plan.getByRole('row', { name: /pipeline revenue rebuilt/ }).waitFor()
  await page.getByRole('button', { name: 'Preview the rows' }).click()
  await page.getByRole('region', { name: 'Preview by pipeline' }).getByRole('row', { name: /revenue different/ }).waitFor()
  assert.match(await page.getByRole('region', { name: 'Differing keys of view revenue' }).innerText(), /"total":"?20\.00.*"total":"?23\.00/s)
  await accessible('projects')
  const [saved] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Download all differing rows' }).click()])
  const rows = readFileSync(await saved.path(), 'utf8').trim().split('\n').map((line) => JSON.parse(line))
  assert.deepEqual(rows.map((r) => [Number(JSON.parse(r.row).total), r.deployed_count, r.new_count]).sort(), [[20, 1, 0], [23, 0, 1]])
  const rollBack = page.getByRole('button', { name: 'Roll back', exact: true })
  await rollBack.click()
  await page.getByText('Accept the losses of refunds?').waitFor()
  await rollBack.click()
  await page.getByRole('button', { name: 'Change set 3' }).waitFor()
  run('changeset', 'wait', '3')
  assert.equal(run('sql', '-o', 'csv', '-e', 'SELECT total FROM revenue'), 'total\n23.00\n')
  assert.deepEqual(said, [])
})
