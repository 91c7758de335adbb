// SQL pipelines in the console: operator names, backfills, charts, views, lineage and query history.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { accessible, dir, page, run, said, start, stop, url, write } from './harness.mjs'

const totals = `CREATE MATERIALIZED VIEW totals AS
SELECT city, SUM(cents) AS cents
FROM orders GROUP BY city;`
const shares = `INSERT INTO shares
SELECT city, CAST(note AS INT) FROM orders;`
const sales = `SET 'pipeline.name' = 'sales';
SET 'execution.checkpointing.interval' = '500 ms'; SET 'pipeline.sleep' = 'never';
CREATE TABLE orders (city STRING, cents INT, note STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE shares (city STRING, share INT) WITH ('connector' = 'topic', 'topic' = 'shares', 'format' = 'json');
-- one row per city; updated continuously
${totals}
${shares}
`
const ranking = `SET 'pipeline.name' = 'ranking';
SET 'execution.checkpointing.interval' = '500 ms';
CREATE TABLE city_totals (city STRING, cents BIGINT) WITH ('connector' = 'view', 'view' = 'totals');
CREATE MATERIALIZED VIEW best AS SELECT MAX(cents) AS cents FROM city_totals;
`
const archive = `SET 'pipeline.name' = 'archive';
CREATE TABLE shares (city STRING, share INT) WITH ('connector' = 'topic', 'topic' = 'shares', 'format' = 'json');
CREATE TABLE discarded (city STRING, share INT) WITH ('connector' = 'blackhole');
INSERT INTO discarded SELECT * FROM shares;
`
const generatedId = /_[0-9a-f]{10}/
const open = (place) => page.goto(`${url}/console/n/default/${place}`)
const region = (name) => page.getByRole('region', { name, exact: true })

before(async () => {
  await start()
  for (const topic of ['orders', 'shares']) run('topic', 'create', topic, '--partitions', '1')
  const ts = new Date(Date.now() - 3 * 3600_000).toISOString().slice(0, 19).replace('T', ' ')
  const orders = [['Oslo', 100, '1'], ['Oslo', 250, '2'], ['Lima', 70, 'many']]
  writeFileSync(join(dir, 'orders.jsonl'), orders.map(([city, cents, note]) => JSON.stringify({ city, cents, note, ts })).join('\n'))
  run('topic', 'publish', 'orders', '--file', 'orders.jsonl')
  for (const [name, script] of Object.entries({ sales, ranking, archive })) {
    writeFileSync(join(dir, `${name}.sql`), script)
    run('pipeline', 'apply', `${name}.sql`)
  }
  run('sql', '-e', 'CREATE VIEW large_totals AS SELECT * FROM totals WHERE cents > 100')
})

after(stop)

test('an operator shows what it does and its SQL, and links to its statement', async () => {
  await open('pipelines/sales?operators=all')
  const node = region('Job graph').getByRole('button', { name: /^aggregation by city SUM\(cents\)/ })
  await node.waitFor()
  await region('Operators').getByRole('row', { name: /view totals/ }).getByRole('link', { name: /line\s7/ }).waitFor()
  assert.doesNotMatch(await page.locator('main').innerText(), generatedId)
  await accessible('SQL operators')
  await node.press('Enter')
  assert.equal(await page.getByRole('figure', { name: 'SQL of the operator' }).locator('pre').innerText(), totals)
  await accessible('a SQL operator')
  await page.getByRole('link', { name: 'Show line 7 in the script' }).press('Enter')
  await page.locator('.cm-highlighted').first().waitFor()
  assert.deepEqual(await page.locator('.cm-highlighted').allInnerTexts(), totals.split('\n'))
  await accessible('a highlighted statement')
})

test('a dead letter names its operator and shows its SQL', async () => {
  await open('pipelines/sales')
  await page.getByRole('button', { name: /dead letters ?1/i }).waitFor()
  const letter = region('Dead letters').getByRole('button', { name: /many/ })
  await open('pipelines/sales?show=dead+letters')
  await letter.press('Enter')
  assert.equal(await page.getByRole('figure', { name: 'SQL of the operator' }).locator('pre').innerText(), shares)
  assert.doesNotMatch(await page.locator('main').innerText(), generatedId)
  await accessible('a SQL dead letter')
  await region('Dead letters').getByRole('link', { name: 'projection (line 10)' }).press('Enter')
  await region('Tasks of projection').waitFor()
})

test('a view shows its size, freshness and definition, also while its pipeline is stopped', async () => {
  await open('views?name=best')
  await region('Views').getByRole('row', { name: /^best ranking \w+ (≤ )?[1-9]/ }).waitFor()
  run('pipeline', 'stop', 'ranking')
  await open('views')
  await region('Views').getByRole('row', { name: /^best ranking stopped ≤ [1-9]( distinct)? [1-9]\d* B committed/ }).waitFor()
  const row = region('Views').getByRole('row', { name: /^totals sales running 2 [1-9]\d* B committed (now|.* ago)$/ })
  await row.getByRole('button').press('Enter')
  assert.equal(await page.getByRole('figure', { name: 'Definition of totals' }).locator('pre').innerText(), totals)
  await region('Rows of totals').getByRole('cell', { name: '350' }).waitFor()
  await region('Views').getByRole('row', { name: /^large_totals not materialized/ }).getByRole('button').press('Enter')
  await page.getByRole('figure', { name: 'Definition of large_totals' }).getByText(/CREATE VIEW .*large_totals/).waitFor()
  await accessible('view details')
})

test('the lineage connects topics, pipelines and views, and can be narrowed to one of them', async () => {
  await open('lineage')
  const graph = region('Lineage graph')
  await graph.getByRole('link', { name: 'view best' }).waitFor()
  const rows = await region('Inputs and outputs').locator('tbody tr').evaluateAll((all) => all.map((tr) => [...tr.children].map((td) => td.innerText.split('\n').sort().join(', '))))
  assert.deepEqual(rows.sort(), [
    ['archive', 'topic shares', 'blackhole discarded'],
    ['ranking', 'view totals', 'view best'],
    ['sales', 'topic orders', 'topic shares, view totals'],
  ])
  assert.equal(await graph.locator('.edges > path').count(), 7)
  await accessible('lineage')
  await page.getByLabel('Focus').selectOption('view totals')
  await graph.getByRole('link', { name: /archive/ }).waitFor({ state: 'detached' })
  assert.deepEqual(await graph.locator('.name').allInnerTexts(), ['orders', 'sales', 'totals', 'ranking', 'best'])
  await graph.getByRole('link', { name: /pipeline ranking/ }).press('Enter')
  await page.getByRole('heading', { name: /ranking/, level: 1 }).waitFor()
})

test('the lineage draws the dependencies of persistent definitions', async () => {
  run('sql', '-e', 'CREATE VIEW doubled AS SELECT 2 * cents AS cents FROM totals')
  await open('lineage')
  await page.getByLabel('Show').selectOption('Dependencies')
  await page.getByLabel('Focus').selectOption('view doubled')
  const graph = region('Lineage graph')
  await graph.getByRole('link', { name: /pipeline ranking/ }).waitFor({ state: 'detached' })
  await graph.getByRole('link', { name: 'materialized view totals' }).waitFor()
  assert.deepEqual((await graph.locator('.name').allInnerTexts()).slice(-3), ['sales', 'totals', 'doubled'])
  await accessible('dependencies')
  run('sql', '-e', 'DROP VIEW doubled')
})

test('the query history survives a reload, runs a query again and stores no password', async () => {
  await open('sql')
  const query = 'SELECT city FROM totals ORDER BY city'
  await write('Query', query)
  await page.keyboard.press('Control+Enter')
  await page.getByText('2 rows', { exact: true }).waitFor()
  await write('Query', "CREATE TABLE t (a INT) WITH ('connector' = 'blackhole', 'password' = 'hunter2'); SELECT nothing")
  await page.keyboard.press('Control+Enter')
  await page.getByRole('button', { name: 'history' }).press('Enter')
  await region('Query history').getByRole('row', { name: /'password' = '<password-removed>'.* failed/ }).waitFor()
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify(localStorage)), /hunter2/)
  await page.reload()
  const earlier = region('Query history').getByRole('row', { name: `${query} 2 rows` })
  await earlier.waitFor()
  await accessible('query history')
  await region('Query history').getByRole('row', { name: /password-removed/ }).getByRole('button', { name: 'Run again' }).press('Enter')
  await page.getByText('The browser did not store a password in this query.').waitFor()
  await page.getByRole('button', { name: 'history' }).press('Enter')
  await earlier.getByRole('button', { name: 'Run again' }).press('Enter')
  await region('Rows').getByRole('cell', { name: 'Lima' }).waitFor()
  assert.equal(await page.getByLabel('Query', { exact: true }).innerText(), query)
  await page.getByRole('button', { name: 'history' }).press('Enter')
  await page.getByRole('button', { name: 'Clear history' }).press('Enter')
  await page.keyboard.press('Enter')
  await page.getByText('Queries that you run in this browser appear here.').waitFor()
})

test('the charts show the state size and the watermark lag', async () => {
  const chart = (name) => page.getByRole('figure').filter({ hasText: name })
  await open('pipelines/sales?over=5m')
  await chart('State size').getByText(/^[1-9][\d.]* (B|KiB)$/).waitFor()
  await chart('Watermark lag').getByText(/^3 h \d+ min$/).waitFor() // the age of the orders
  await accessible('charts')
  await open('pipelines/ranking?over=5m') // a view source has no event time
  await chart('Watermark lag').getByText('none').waitFor()
})

test('a draft survives another tab and another revision, until it is discarded', async () => {
  const editor = page.getByLabel('Pipeline file')
  await open('pipelines/archive?show=definition')
  await write('Pipeline file', `${archive}-- my draft`)
  await page.getByRole('button', { name: 'overview' }).click()
  await editor.waitFor({ state: 'detached' })
  await page.getByRole('button', { name: 'definition' }).click()
  await editor.getByText('my draft').waitFor()
  writeFileSync(join(dir, 'archive.sql'), archive.replace('FROM shares', 'FROM shares WHERE share > 0'))
  run('pipeline', 'apply', 'archive.sql')
  await page.getByText('The pipeline has changed since you started editing.').waitFor()
  await editor.getByText('my draft').waitFor()
  await region('Definition diff').getByText('share > 0').waitFor()
  await accessible('an outdated draft')
  await page.getByRole('button', { name: 'Discard draft' }).press('Enter')
  await editor.getByText('share > 0').waitFor()
  await page.getByText('No changes.').waitFor()
})

test('a followed query counts all of its rows', async () => {
  writeFileSync(join(dir, 'many.jsonl'), Array.from({ length: 2400 }, (_, i) => JSON.stringify({ k: i % 1200 })).join('\n'))
  run('topic', 'create', 'many', '--partitions', '1')
  run('topic', 'publish', 'many', '--file', 'many.jsonl')
  await open('sql')
  await write('Query', 'SELECT k, COUNT(*) FROM many GROUP BY k')
  await page.getByRole('button', { name: 'Follow' }).click()
  await page.getByText('1,200 rows so far').waitFor()
  await page.getByRole('button', { name: 'Export CSV (newest 1,000 rows)' }).waitFor()
  await page.getByRole('button', { name: 'Stop' }).click()
})

test('a changed query is applied with a backfill, without permission to drop state', async () => {
  await open('pipelines/sales?show=definition')
  await write('Pipeline file', sales.replace('SUM(cents)', 'SUM(cents * 2)'))
  await page.getByText('Without a backfill, view totals would omit').waitFor()
  assert.equal(await page.getByRole('button', { name: 'Replace sales' }).isDisabled(), true)
  await page.getByRole('checkbox', { name: /^Backfill view totals/ }).press('Space')
  assert.doesNotMatch(await page.locator('main').innerText(), generatedId)
  await accessible('a backfill')
  const apply = page.getByRole('button', { name: 'Backfill and replace sales' })
  await apply.press('Enter')
  await page.getByText('pipeline archive (topic shares) would keep the results').waitFor()
  assert.match(said.pop() ?? '', /400 .*ApplyPipeline/)
  await page.getByRole('checkbox', { name: /--cascade/ }).press('Space')
  await apply.press('Enter')
  await page.getByRole('button', { name: 'overview', pressed: true }).waitFor()
  await page.getByRole('button', { name: 'results' }).click()
  await region('Rows of totals').getByRole('cell', { name: '700' }).waitFor() // 2 × (100 + 250)
  await region('Backfill').waitFor({ state: 'detached' })
  await page.getByRole('button', { name: 'definition' }).click()
  await page.getByLabel('Pipeline file').getByText('cents * 2').waitFor() // the page follows the cutover
})

test('a change that the server backfills automatically requires no option', async () => {
  await open('pipelines/sales?show=definition')
  await write('Pipeline file', `${sales.replace('SUM(cents)', 'SUM(cents * 2)')}CREATE MATERIALIZED VIEW counts AS SELECT COUNT(*) AS n FROM orders;`)
  await page.getByText('starts a backfill of view counts automatically').waitFor()
  await page.getByRole('button', { name: 'Replace sales' }).press('Enter')
  await page.getByRole('button', { name: 'overview', pressed: true }).waitFor()
  await page.getByRole('button', { name: 'results' }).click()
  await page.getByRole('button', { name: 'View counts' }).click()
  await region('Rows of counts').getByRole('cell', { name: '3', exact: true }).waitFor()
})

test('the browser logged no errors', () => assert.deepEqual(said, []))
