// Queries the table v through a node-postgres pool.
const assert = require('node:assert/strict')
const { Pool } = require('pg')

async function main() {
  const pool = new Pool({ max: 2 })
  const at = new Date('2026-12-25T10:00:00Z')
  const one = await pool.query('SELECT b, d, f, ok, at FROM v WHERE at = $1 AND ok = $2 LIMIT $3', [at, true, 5])
  assert.deepEqual(one.rows, [{ b: '9007199254740993', d: '1.55', f: 2.5, ok: true, at }])
  const listed = await pool.query({ name: 'listed', text: 'SELECT count(*), array_agg(g) AS g FROM v WHERE k = ANY($1::text[]) AND n <> ALL($2)', values: [['a', 'b', 'f'], [2]] })
  assert.deepEqual(listed.rows, [{ count: '2', g: ['x', 'x'] }])
  await assert.rejects(pool.query('SELECT * FROM missing'), { code: '42P01' })
  await pool.end()
}

main()
