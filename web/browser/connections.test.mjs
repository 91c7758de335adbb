// The connection form against real servers. Kafka and MySQL take long to start, so they require WEIR_ALL_CONNECTIONS=1.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import { accessible, dir, page, root, run, said, start, stop, url } from './harness.mjs'

const servers = join(dir, 'servers.test')
const slow = { skip: !process.env.WEIR_ALL_CONNECTIONS && 'set WEIR_ALL_CONNECTIONS=1' }

before(async () => {
  execFileSync('go', ['test', '-c', '-vet=off', '-ldflags=-s -w', '-o', servers, './web/browser/testdata/servers'], { cwd: root })
  await start()
})

after(stop)

/** startServer starts a server for the duration of a test. If the server is not installed, it skips the test and returns undefined. */
async function startServer(t, name) {
  const child = spawn(servers, ['-test.run', `^Test${name}$`], { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  t.after(() => (child.stdin.end(), exited))
  const output = []
  for await (const line of createInterface(child.stdout)) {
    if (line.startsWith('{')) return JSON.parse(line)
    output.push(line)
  }
  assert.equal((await exited)[0], 0, output.join('\n'))
  t.skip(`${name} is not installed`)
}

const field = (label) => page.getByRole('form', { name: 'Connection' }).getByLabel(label, { exact: true })
const previewCells = () => page.getByRole('region', { name: 'Preview' }).locator('td').allInnerTexts()

/** submit fills in fields and submits the form with the keyboard. */
async function submit(fields) {
  for (const [label, value] of Object.entries(fields)) await field(label).fill(value)
  await page.keyboard.press('Enter')
}

async function definition() {
  await page.getByLabel('Table definition').waitFor()
  return (await page.getByLabel('Table definition').locator('.cm-line').allInnerTexts()).join('\n')
}

test('a PostgreSQL table is tested, previewed and created, and its password is stored only as a secret', async (t) => {
  const server = await startServer(t, 'Postgres')
  if (!server) return
  await page.goto(`${url}/console/n/default/sql`)
  await page.getByRole('link', { name: 'Connect a source' }).press('Enter')
  await page.getByRole('button', { name: 'PostgreSQL' }).press('Enter')
  const fields = { Server: server.address, Database: 'shop', Table: "buyer's", 'User name': server.username }
  await submit({ ...fields, Password: 'incorrect' })
  await page.getByRole('alert').filter({ hasText: 'password authentication failed' }).waitFor()
  await accessible('a failed connection test')

  await submit({ Password: server.password })
  assert.equal(
    await definition(),
    `CREATE TABLE \`buyer_s\` (
  \`id\` INT NOT NULL,
  \`full name\` STRING,
  \`select\` DECIMAL(10, 2),
  PRIMARY KEY (\`id\`) NOT ENFORCED
) WITH (
  'connector' = 'postgres',
  'url' = 'postgres://${server.address}/shop',
  'table' = 'buyer''s',
  'username' = 'admin',
  'password' = '\${secret:buyer_s_password}'
);`,
  )
  assert.deepEqual(await previewCells(), ['1', 'Ada', '12.50', '2', '<b>Lin</b>', 'null'])
  await page.getByRole('button', { name: 'Create table' }).press('Enter')
  await page.getByText('created table buyer_s').waitFor()
  await accessible('a connection test')
  assert.ok(!(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage, location.href, document.body.innerHTML]))).includes(server.password))

  await submit({ Password: 'another' }) // the table now depends on the secret
  await page.getByRole('alert').filter({ hasText: 'Secret buyer_s_password already exists' }).waitFor()
  assert.match(run('sql', '-e', 'SELECT `full name` FROM buyer_s WHERE id = 1'), /Ada/)
  assert.doesNotMatch(run('sql', '-e', 'SHOW TABLES'), /connection_test/)
})

test('a MySQL table is previewed', slow, async (t) => {
  const server = await startServer(t, 'MySQL')
  if (!server) return
  await page.goto(`${url}/console/n/default/connect?system=mysql`)
  await submit({ Server: server.address, Database: 'shop', Table: 'buyers', 'User name': server.username, Password: server.password })
  assert.match(await definition(), /PRIMARY KEY \(`id`\)/)
  assert.deepEqual(await previewCells(), ['1', 'Ada'])
})

test('the columns of a Kafka topic are inferred from its JSON records', slow, async (t) => {
  const server = await startServer(t, 'Kafka')
  if (!server) return
  await page.goto(`${url}/console/n/default/connect`)
  await submit({ Brokers: server.address, Topic: 'web.clicks' })
  assert.match(await definition(), /^CREATE TABLE `web_clicks` \(\s+`id` BIGINT,\s+`price` DOUBLE,\s+`tags` STRING,\s+`user's name` STRING,\s+`paid` BOOLEAN\s+\)/)
  assert.doesNotMatch(await definition(), /bounded/)
  assert.deepEqual(await previewCells(), ['9007199254740993', '1', '["a"]', 'null', 'null', '2', 'null', 'null', 'Ada', 'true'])
  await page.getByRole('button', { name: 'Create table' }).press('Enter')
  await page.getByText('created table web_clicks').waitFor()
  await accessible('a Kafka connection test')
  await submit({ Topic: 'binary' })
  await page.getByText('The records are not JSON objects').waitFor()
  await submit({ Topic: 'empty' })
  await page.getByText('The topic has no records').waitFor()
  await submit({ Topic: 'missing' })
  await page.getByRole('alert').filter({ hasText: 'missing' }).waitFor()
  await accessible('a missing Kafka topic')
})

test('the browser logged no errors', () => assert.deepEqual(said, []))
