import { expect, test } from 'vitest'
import { pipelineOf, viewsRead } from './pipelineOf'

test('a query becomes a view that follows the tables it reads', () => {
  const text = pipelineOf('dear', "SET 'a' = 'b';\nSELECT id FROM orders;\n", [{ topic: 'orders', columns: [{ name: 'id', type: 'BIGINT' }] }])
  expect(text).toBe(`SET 'pipeline.name' = 'dear';

CREATE TABLE \`orders\` (\`id\` BIGINT)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

SET 'a' = 'b';

CREATE MATERIALIZED VIEW \`dear\` AS
SELECT id FROM orders;
`)
})

test('the views that a query reads are declared', () => {
  const source = (options: object) => ({ kind: 'source', config: JSON.stringify({ options }) })
  expect(viewsRead([source({ view: 'revenue' }), source({ topic: 'orders' }), source({ view: 'revenue' }), { kind: 'calc', config: '' }])).toEqual(['revenue'])
  expect(pipelineOf('top', 'SELECT * FROM revenue', [], ['CREATE TABLE revenue …;'])).toContain('CREATE TABLE revenue …;\n\nCREATE MATERIALIZED VIEW `top`')
})
