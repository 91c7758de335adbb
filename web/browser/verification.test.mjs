// Verification and repair of a SQLite table, in a real browser against a real server.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { accessible, dir, limitMs, page, run, said, start, stop, url } from './harness.mjs'

const table = `CREATE TABLE totals (k STRING, n BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'sqlite', 'path' = '${join(dir, 'shop.db')}', 'table' = 'totals');`

before(async () => {
  await start()
  const queries = `CREATE TABLE events (k STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
    INSERT INTO totals SELECT k, COUNT(*) FROM events GROUP BY k;
    CREATE MATERIALIZED VIEW seen AS SELECT DISTINCT k FROM events;`
  writeFileSync(join(dir, 'shop.sql'), table + queries)
  writeFileSync(join(dir, 'events.jsonl'), '{"k":"<b>ann</b>"}\n')
  run('topic', 'create', 'events')
  run('topic', 'publish', 'events', '--file', 'events.jsonl')
  run('pipeline', 'apply', 'shop.sql')
  const signal = AbortSignal.timeout(limitMs)
  while (!run('pipeline', 'verify', 'shop').includes('1 row expected')) await sleep(100, null, { signal })
})

after(stop)

test('an altered row is listed as text, and repaired after a confirmation', async () => {
  execFileSync('python3', ['-c', "import sqlite3; sqlite3.connect('shop.db').executescript('UPDATE totals SET n = 7')"], { cwd: dir })
  await page.goto(url)
  await page.getByRole('link', { name: 'shop', exact: true }).click()
  await page.getByRole('button', { name: 'verification' }).click()
  const verify = page.getByRole('button', { name: 'Verify', exact: true })
  const repair = page.getByRole('button', { name: 'Repair', exact: true })
  assert.equal(await repair.isDisabled(), true)
  await verify.click()
  await page.getByRole('heading', { name: /view seen:.*equal/ }).waitFor()
  await page.getByRole('cell', { name: '{"k":"<b>ann</b>","n":7}' }).waitFor()
  await accessible('verification')
  await repair.click()
  await page.getByText('Rewrite the missing and altered rows?').waitFor()
  await repair.click()
  await page.getByText('Repaired keys: 1.').waitFor()
  await verify.click()
  await page.getByRole('heading', { name: /sink totals:.*equal/ }).waitFor()
  assert.deepEqual(said, [])
})
