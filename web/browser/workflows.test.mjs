// The timeline of a workflow, in a real browser against a real server.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { accessible, page, run, said, start, stop, url } from './harness.mjs'

before(async () => {
  await start()
  run('pipeline', 'apply', join(import.meta.dirname, '../../sdk/typescript/test/projects/adder/pipeline.yaml'))
  run('function', 'workflow', 'signal', 'test/adder/a-1', '--typename', 'test/term', '--json', '"<b>2</b>"')
  run('function', 'workflow', 'start', 'test/adder/a-1', '--json', '1')
})

after(stop)

test('a timeline shows values as text, and its workflow can be canceled', async () => {
  assert.match(run('function', 'workflow', 'describe', 'test/adder/a-1'), /signal test\/term +completed .*"<b>2<\/b>"/)
  await page.goto(url)
  await page.getByRole('link', { name: 'Functions', exact: true }).click()
  await page.getByRole('link', { name: 'test/adder' }).click()
  await page.getByRole('table', { name: 'Suspended workflows' }).getByRole('button', { name: 'a-1' }).click()
  const steps = page.getByRole('table', { name: 'Workflow steps' })
  await steps.getByRole('cell', { name: '"<b>2</b>"' }).waitFor()
  await accessible('workflow')
  const cancel = page.getByRole('button', { name: 'Cancel workflow' })
  await cancel.click()
  await page.getByText('Its current steps fail').waitFor()
  await cancel.click()
  await steps.getByRole('cell', { name: 'canceled', exact: true }).waitFor()
  assert.throws(() => run('function', 'workflow', 'result', 'test/adder/a-1'), /was canceled/)
  assert.deepEqual(said, [])
})
