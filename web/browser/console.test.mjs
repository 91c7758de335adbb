// The console in a real browser, against a real server: every page shows what it is
// for, nothing of it breaks the page's own policy, contrast and names hold, and the
// keyboard is enough. Run by: npm run test:browser (after `go tool task build`).
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { accessible, dir, limitMs, page, root, run, runtimes, said, start, stop, url, write } from './harness.mjs'

before(async () => {
  await start()
  const example = join(root, 'examples', '02-durations')
  run('topic', 'create', 'events', '--partitions', '2')
  run('topic', 'create', 'durations')
  run('topic', 'create', 'gave-up')
  const file = readFileSync(join(example, 'pipeline.yaml'), 'utf8').replace(/^module:.*$/m, `module: ${join(example, 'c', 'durations.wasm')}`)
  writeFileSync(join(dir, 'pipeline.yaml'), file)
  run('pipeline', 'apply', 'pipeline.yaml')
  run('topic', 'publish', 'events', '--file', join(example, 'testdata', 'day', 'input.jsonl'), '--key', 'id')
})

after(stop)

test('the root leads to the pipelines, and a click to one of them as it runs', async () => {
  await page.goto(url)
  await accessible('pipelines')
  await page.getByRole('link', { name: 'durations', exact: true }).click()
  await page.getByRole('region', { name: 'Job graph' }).getByRole('button', { name: /to durations/ }).waitFor()
  await page.locator('.head .state', { hasText: /running|asleep/ }).waitFor()
  await page.getByRole('region', { name: 'Diagnosis' }).locator('p').first().waitFor()
  await page.getByText('Throughput (records/s)').waitFor()
  assert.match(await page.title(), /^durations · /)
  await accessible('pipeline')
  await page.goBack()
  await page.getByRole('heading', { name: 'Pipelines' }).waitFor()
  assert.match(await page.title(), /^Pipelines · /)
  await page.goForward()
})

test('an operator of the graph opens its tasks', async () => {
  await page.getByRole('region', { name: 'Job graph' }).getByRole('button', { name: /function/ }).first().click()
  await page.getByRole('region', { name: /^Tasks of/ }).getByText('Keyed state').waitFor()
  await accessible('tasks')
  await page.getByRole('button', { name: 'All operators' }).click()
})

test('each part of a pipeline shows itself, and has an address', async () => {
  for (const [part, shows] of [
    ['results', 'Topic durations'],
    ['checkpoints', 'Create savepoint'],
    ['state', 'Read'],
    ['logs', 'Minimum level'],
    ['dead letters', /No dead letters|\d+ total/],
    ['history', 'New revision'],
    ['revisions', 'current'],
    ['shadow runs', 'No shadow runs'],
    ['definition', 'No changes.'],
  ]) {
    await page.getByRole('button', { name: part }).click()
    await page.locator('main').getByText(shows).first().waitFor()
    assert.equal(new URL(page.url()).searchParams.get('show'), part)
    await accessible(part)
  }
})

test('a change of the definition is checked while it is written, and names whom it would replace', async () => {
  const file = readFileSync(join(dir, 'pipeline.yaml'), 'utf8').replace(/^module:.*$/m, 'module: durations')
  await write('Pipeline file', file.replace('sources:', 'sorces:'))
  await page.getByRole('alert').filter({ hasText: '"sources"' }).first().waitFor()
  assert.equal(await page.locator('main').getByRole('button', { name: /Apply|Replace|Create/ }).first().isDisabled(), true)
  await write('Pipeline file', file.replace('sources:', 'parallelism: 2\nsources:'))
  await page.getByRole('region', { name: 'Definition diff' }).getByText('parallelism: 2').waitFor()
  assert.equal(await page.getByRole('button', { name: 'Replace durations' }).isDisabled(), false)
})

test('topics, modules, functions, SQL, access and the cluster have their pages', async () => {
  for (const [place, shows] of [
    ['/n/default/topics', 'durations'],
    ['/n/default/topics/events', 'Scanned'],
    ['/n/default/topics/events?show=about', 'Last sequence'],
    ['/n/default/modules', 'durations'],
    ['/n/default/modules/durations', 'Digest'],
    ['/n/default/functions', 'This namespace has no stateful functions.'],
    ['/n/default/new', 'Count by key'],
    ['/n/default/views', 'No views yet'],
    ['/n/default/sql', 'Save as pipeline'],
    ['/cluster', 'connected'],
    ['/access', 'built in'],
    ['/access?show=audit', 'ApplyPipeline'],
    ['/nowhere', 'Page not found'],
  ]) {
    await page.goto(`${url}/console${place}`)
    await page.locator('main').getByText(shows).first().waitFor()
    await accessible(place)
  }
})

test('a namespace gets limits', async () => {
  await page.goto(`${url}/console/access`)
  await page.getByRole('button', { name: 'Limits of default' }).click()
  await page.getByLabel('Slots', { exact: true }).fill('60')
  await accessible('limits')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(/of 60$/).waitFor()
})

test('a question is answered, and its faults stand where they were made', async () => {
  await page.goto(`${url}/console/n/default/sql`)
  await write('Query', 'SELECT COUNT(*) AS n FROM events')
  await page.keyboard.press('Control+Enter')
  await page.getByRole('region', { name: 'Rows' }).locator('td').first().waitFor()
  assert.match(await page.getByRole('region', { name: 'Rows' }).locator('td').first().innerText(), /^\d+$/)
  await write('Query', 'SELECT nothing FROM events')
  await page.getByText(/Line 1, column 8/).waitFor()
})

test('a sorted result shows its first rows with every digit, and can be exported', async () => {
  const digits = (/** @type {string} */ name) => `(VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10)) AS ${name} (n)`
  await page.goto(`${url}/console/n/default/sql`)
  await write('Query', `SELECT 9007199254740993 + a.n + 11 * b.n + 121 * c.n AS id, CAST('123456789012345678.90' AS DECIMAL(20, 2)) AS amount, '=1+1' AS note FROM ${['a', 'b', 'c'].map(digits).join(', ')} ORDER BY id`)
  await page.getByRole('button', { name: 'Run', exact: true }).click()
  await page.getByText('1,331 rows, showing the first 300').waitFor()
  assert.deepEqual(await page.getByRole('region', { name: 'Rows' }).locator('tbody tr').first().locator('td').allInnerTexts(), ['9007199254740993', '123456789012345678.90', '=1+1'])
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Export CSV' }).click()])
  const lines = readFileSync(await download.path(), 'utf8').trimEnd().split('\r\n')
  assert.deepEqual([lines.length, lines[1]], [1332, `9007199254740993,123456789012345678.90,"'=1+1"`])
})

test('the table browser lists columns and previews a table', async () => {
  await page.goto(`${url}/console/n/default/sql`)
  const tables = page.getByRole('region', { name: 'Tables' })
  await tables.getByRole('button', { name: 'events', exact: true }).click()
  await tables.getByRole('list', { name: 'Columns of events' }).getByText('kind').waitFor()
  await tables.getByRole('button', { name: 'Preview events' }).click()
  await page.getByRole('region', { name: 'Rows' }).getByRole('columnheader', { name: /^kind/ }).waitFor()
  await accessible('the table browser')
})

test('an empty namespace shows results after two clicks', async () => {
  run('namespace', 'create', 'first')
  await page.goto(`${url}/console/n/first/pipelines`)
  await page.getByRole('link', { name: 'Try a pipeline with generated data' }).click()
  await page.getByRole('button', { name: 'Create sample-orders' }).click()
  const coffee = page.getByRole('region', { name: 'Rows of sample_revenue' }).getByRole('cell', { name: 'coffee' })
  await coffee.waitFor()
  await accessible('results')
  await page.getByRole('button', { name: 'overview' }).click()
  await page.getByLabel('Time range').selectOption('Last 5 minutes')
  assert.equal(new URL(page.url()).searchParams.get('over'), '5m')
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Views' }).click()
  await page.getByRole('button', { name: 'sample_revenue' }).click()
  await coffee.waitFor()
  await accessible('views')
  run('--namespace', 'first', 'pipeline', 'stop', 'sample-orders')
})

test('the function template follows the manifest, and its missing topics are created', async () => {
  await page.goto(`${url}/console/n/first/modules`)
  await page.locator('input[type=file]').setInputFiles(join(root, 'examples', '02-durations', 'c', 'durations.wasm'))
  await page.getByText('Pushed durations').waitFor()
  await page.goto(`${url}/console/n/first/new`)
  await page.getByRole('button', { name: /Function from a module/ }).click()
  await page.getByRole('button', { name: /^Create missing topics: events, / }).click()
  await page.getByRole('button', { name: 'Create durations-durations' }).click()
  await page.getByRole('group', { name: 'Outputs' }).waitFor()
  run('--namespace', 'first', 'topic', 'publish', 'events', '--file', join(root, 'examples', '02-durations', 'testdata', 'day', 'input.jsonl'), '--key', 'id')
  await page.getByRole('region', { name: 'Records' }).waitFor()
  run('--namespace', 'first', 'pipeline', 'stop', 'durations-durations')
})

test('a script is tested with sample input and deployed', { skip: !Object.values(runtimes).every(existsSync) && 'run go tool task python typescript' }, async () => {
  const results = page.getByRole('region', { name: 'Test results' })
  const runTest = () => page.getByRole('button', { name: 'Test', exact: true }).click()
  await page.goto(`${url}/console/n/default/pipelines`)
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Script editor' }).click()
  await runTest()
  await results.getByRole('cell', { name: 'streams-tables' }).waitFor()

  await page.getByRole('button', { name: 'JavaScript' }).click()
  await page.getByLabel('Function name').fill('shout')
  await page.getByLabel('Arguments').fill('kind STRING')
  await write('Function body', 'return +')
  await runTest()
  await page.getByRole('alert').filter({ hasText: 'cannot load function shout' }).waitFor()
  await write('Function body', "// it's $$;\nif (kind === 'x') throw new Error('bad kind')\nreturn kind.toUpperCase() + '!'")
  await page.getByLabel('Sample input').fill("'go'\n\n'x'\nCAST(NULL AS STRING)\n1, 2")
  await runTest()
  await results.getByRole('cell', { name: 'GO!' }).waitFor()
  const [, thrown, ofNull, invalid] = await results.locator('td:last-child').allInnerTexts()
  assert.match(thrown, /shout\.js:2.*bad kind|bad kind.*shout\.js:2/s)
  assert.equal(ofNull, 'null')
  assert.match(invalid, /argument/)
  assert.doesNotMatch(run('module', 'list'), /inline-/)
  await accessible('the script editor')

  // A topic list that arrives late must not replace the entered source.
  let release
  const entered = new Promise((resolve) => (release = resolve))
  await page.route('**/ListTopics*', (route) => entered.then(() => route.continue()))
  await page.reload() // the draft is kept
  await page.getByLabel('Source topic').fill('events')
  release()
  await page.locator('#source-topics option').first().waitFor({ state: 'attached' })
  await page.unrouteAll({ behavior: 'wait' })
  assert.equal(await page.getByLabel('Source topic').inputValue(), 'events')
  await page.getByRole('button', { name: 'Review pipeline' }).click()
  await page.getByRole('button', { name: 'Create missing topic: events-shout' }).click()
  await page.getByRole('button', { name: 'Create events-shout' }).click()
  await page.getByRole('button', { name: 'results' }).click()
  await page.getByRole('region', { name: 'Records' }).getByText(/[A-Z]+!/).first().waitFor()
  run('pipeline', 'stop', 'events-shout')
})

test('a plan is a graph, and a part of it with a map where it is large', async () => {
  const graph = page.getByRole('region', { name: 'Job graph' })
  const branch = (/** @type {number} */ i) => `SELECT CONCAT(kind, '${i}'), COUNT(*) FROM events GROUP BY CONCAT(kind, '${i}')`
  await page.goto(`${url}/console/n/default/sql?show=plan`)
  await write('Query', branch(0))
  await graph.getByText('from events').waitFor()
  assert.equal(await graph.getByRole('img', { name: 'Graph overview' }).count(), 0)
  await write('Query', Array.from({ length: 20 }, (_, i) => branch(i)).join(' UNION ALL '))
  await graph.getByRole('img', { name: 'Graph overview' }).waitFor()
  await graph.getByText('from events').first().waitFor()
  await accessible('a large plan')
})

test('a function is reached from the list', async () => {
  writeFileSync(join(dir, 'bounce.yaml'), `pipeline: bounce\nmodule: ${join(root, 'sdk', 'c', 'bench', 'bounce.wasm')}\nfunctions: {}\n`)
  run('pipeline', 'apply', 'bounce.yaml')
  await page.goto(`${url}/console/n/default/functions`)
  await page.locator('main').getByRole('link', { name: 'bench.weir/bounce' }).click()
  await page.getByText('Parallelism').waitFor()
  await accessible('a function')
})

test('the messages of an address show as they come', async () => {
  await page.goto(`${url}/console/n/default/functions/bench.weir/bounce?id=ann`)
  await page.getByText(/No messages since this page|Messages appear here once/).waitFor()
  await page.getByRole('button', { name: 'Send', exact: true }).click() // {}, which is too short for it
  await page.getByRole('region', { name: 'Messages', exact: true }).getByRole('button', { name: /rejected: .*16/ }).click()
  await page.getByText('Copy value').waitFor()
  await accessible('the messages of an address')
})

test('what waits for an address shows in its mailbox', async (t) => {
  const silent = createServer(() => {}) // a server of functions that does not answer
  t.after(() => silent.close().closeAllConnections())
  await new Promise((done) => silent.listen(0, '127.0.0.1', () => done(undefined)))
  const { port } = /** @type {import('node:net').AddressInfo} */ (silent.address())
  writeFileSync(join(dir, 'late.yaml'), `pipeline: late\ncheckpoint: {interval: 200ms}\nfunctions:\n  remote:\n    - {types: late/*, url: "http://127.0.0.1:${port}", call_timeout: 1h}\n`)
  run('pipeline', 'apply', 'late.yaml')
  run('function', 'send', 'late/one/ann', '--json', '{"hello":"ann"}')
  await page.goto(`${url}/console/n/default/functions/late/one?id=ann`)
  const mailbox = page.getByRole('region', { name: 'Mailbox' })
  for (const end = Date.now() + limitMs; !(await mailbox.isVisible()) && Date.now() < end; await page.waitForTimeout(500)) {
    await page.reload() // until a checkpoint has the message
    await page.getByRole('heading', { name: 'Messages', exact: true }).waitFor()
    await page.getByText(/The latest checkpoint has no state|queued message/).first().waitFor()
  }
  await mailbox.getByRole('button', { name: 'received from ingress' }).click()
  await page.getByText('Copy value').waitFor()
  await accessible('the mailbox of an address')
  await page.goto('about:blank') // the page would keep watching the deleted function
  run('pipeline', 'delete', 'late', '--yes', '--accept-data-loss')
})

test('a worker shows what it takes of its machine, and its log', async () => {
  await page.goto(`${url}/console/cluster`)
  const list = page.getByRole('region', { name: 'Workers' })
  await list.getByText(/MiB of/).waitFor()
  await list.getByRole('button', { name: /^worker-/ }).click()
  await page.getByRole('log').locator('p').first().waitFor()
  await accessible('a worker')
})

test('a record that is published is found, and shown in whole', async () => {
  await page.goto(`${url}/console/n/default/topics/durations?show=publish`)
  await page.getByLabel('Value').fill('{"note":{"by":"hand"}}')
  await page.getByRole('button', { name: 'Publish', exact: true }).click()
  await page.getByText('1 published').waitFor()
  await page.getByRole('button', { name: 'records' }).click()
  await page.getByLabel('Search records').fill('BY":"Hand')
  await page.getByRole('region', { name: 'Records' }).getByRole('button', { name: /hand/ }).click()
  await page.getByText('Copy value').waitFor()
  await accessible('a record')
})

test('the keyboard reaches and does everything', async () => {
  await page.goto(`${url}/console/n/default/pipelines`)
  await page.getByRole('link', { name: 'durations', exact: true }).waitFor()
  await page.keyboard.press('Tab')
  assert.equal(await page.evaluate(() => document.activeElement?.textContent), 'Skip to content')
  await page.keyboard.press('/')
  await page.getByRole('option', { name: /^durations pipeline/ }).waitFor()
  await accessible('the way to anything')
  await page.keyboard.insertText('DURATIONS')
  await page.keyboard.press('Enter')
  await page.getByRole('button', { name: 'Stop' }).press('Enter')
  await page.keyboard.press('Enter') // the question has the focus
  await page.getByRole('button', { name: 'Resume' }).waitFor()
})

test('nothing went wrong in the browser meanwhile', () => assert.deepEqual(said, []))

test('a server that is gone is missed once, and found again', async () => {
  await page.goto(`${url}/console/n/default/pipelines`)
  await page.getByRole('link', { name: 'durations', exact: true }).waitFor()
  await page.route('**/weir.v1.*/**', (route) => route.abort())
  await page.getByText('The server is not responding').waitFor()
  assert.equal(await page.getByRole('alert').count(), 1)
  await page.getByRole('link', { name: 'durations', exact: true }).waitFor()
  await page.unroute('**/weir.v1.*/**')
  await page.getByText('The server is not responding').waitFor({ state: 'detached' })
})

test('a page whose files are gone, as after an upgrade, is loaded anew', async () => {
  await page.goto(`${url}/console/n/default/pipelines`)
  await page.getByRole('link', { name: 'durations', exact: true }).waitFor()
  await page.route('**/assets/Topics-*.js', (route) => route.fulfill({ status: 404 }), { times: 1 })
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Topics' }).click()
  await page.getByRole('heading', { name: 'Topics' }).waitFor()
})
