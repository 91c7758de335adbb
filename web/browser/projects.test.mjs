// The rollback of a project, in a real browser against a real server.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { accessible, dir, page, run, said, start, stop, url } from './harness.mjs'

before(async () => {
  await start()
  run('init', '--lang', 'sql', 'shop')
  run('apply', 'shop')
  writeFileSync(join(dir, 'orders.jsonl'), '{"id":1,"city":"Oslo","amount":3}\n{"id":2,"city":"Oslo","amount":20}\n')
  run('topic', 'publish', 'orders', '--file', 'orders.jsonl')
  const manifest = join(dir, 'shop', 'weir-project.yaml')
  writeFileSync(manifest, readFileSync(manifest, 'utf8').replace('min_amount: 0', 'min_amount: 5').replace('topics:', 'topics:\n  refunds: {}'))
  run('apply', 'shop')
})

after(stop)

test('a rollback shows its plan and its losses, and rebuilds a view', async () => {
  await page.goto(url)
  await page.getByRole('link', { name: 'Projects' }).click()
  await page.getByRole('button', { name: 'Change set 1' }).click()
  await page.getByRole('button', { name: 'Plan a rollback to change set 1' }).click()
  const plan = page.getByRole('region', { name: 'Plan of the rollback' })
  await plan.getByRole('row', { name: /pipeline revenue rebuilt/ }).waitFor()
  await accessible('projects')
  const rollBack = page.getByRole('button', { name: 'Roll back', exact: true })
  await rollBack.click()
  await page.getByText('Accept the losses of refunds?').waitFor()
  await rollBack.click()
  await page.getByRole('button', { name: 'Change set 3' }).waitFor()
  run('changeset', 'wait', '3')
  assert.equal(run('sql', '-o', 'csv', '-e', 'SELECT total FROM revenue'), 'total\n23.00\n')
  assert.deepEqual(said, [])
})
