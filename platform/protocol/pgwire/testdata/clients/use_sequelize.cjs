// Queries the table v through a Sequelize model, with the default time zone and with another one. Describes tables.
const assert = require('node:assert/strict')
const { DataTypes, Op, Sequelize } = require('sequelize')

async function main() {
  for (const [options, hour] of [[{}, '10'], [{ timezone: '+02:00' }, '12']]) {
    const db = new Sequelize(`postgres://ann@${process.env.PGHOST}:${process.env.PGPORT}/default`, { logging: false, ...options })
    const columns = { k: { type: DataTypes.STRING, primaryKey: true }, n: DataTypes.INTEGER, at: DataTypes.DATE }
    const Sample = db.define('sample', columns, { tableName: 'v', timestamps: false })
    assert.deepEqual((await Sample.findByPk('a')).toJSON(), { k: 'a', n: 1, at: new Date('2026-12-25T10:00:00Z') })
    assert.equal(await db.transaction((transaction) => Sample.count({ where: { at: { [Op.lt]: new Date('2026-10-25T01:00:00Z') } }, transaction })), 2)
    assert.equal((await db.query("SELECT extract(hour FROM at)::int::text AS hour FROM v WHERE k = 'a'", { plain: true })).hour, hour)

    const keyOf = (described) => Object.keys(described).filter((name) => described[name].primaryKey && !described[name].allowNull)
    assert.deepEqual(keyOf(await db.getQueryInterface().describeTable('accounts')).sort(), ['Region', 'id'])
    assert.deepEqual(keyOf(await db.define('total', {}, { tableName: 'totals' }).describe()), ['name'])
    const indexes = await db.getQueryInterface().showIndex('accounts')
    assert.deepEqual(indexes.map((x) => [x.name, x.primary, x.fields.map((f) => f.attribute)]), [['accounts_pkey', true, ['Region', 'id']]])
    await db.close()
  }
}

main().catch((err) => {
  console.error(err)
  process.exit(1)
})
