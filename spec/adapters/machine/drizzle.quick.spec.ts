import { eq, relations, sql, TransactionRollbackError } from 'drizzle-orm'
import { blob, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { drizzle, type DrizzleDatabase } from 'rxraft/machine/drizzle'
import { ConstraintViolated, SqlError } from 'rxraft/machine/sqlite'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { drivers, opened, STAMPED, valueOf } from './support.ts'

const named = () => ({ id: integer().primaryKey(), name: text().notNull() })
const team = sqliteTable('team', named())
const role = sqliteTable('role', { ...named(), teamId: integer() })
const kinds = sqliteTable('kinds', {
  at: integer({ mode: 'timestamp_ms' }).$onUpdate(() => new Date()),
  flag: integer({ mode: 'boolean' }).$defaultFn(() => sql`1`),
  json: text({ mode: 'json' }),
  bytes: blob({ mode: 'buffer' }),
  big: blob({ mode: 'bigint' }),
})
const schema = {
  team,
  role,
  ofTeam: relations(team, ({ many }) => ({ roles: many(role) })),
  ofRole: relations(role, ({ one }) => ({
    team: one(team, { fields: [role.teamId], references: [team.id] }),
  })),
}
const options = { schema, casing: 'snake_case' } as const
type Use = (orm: DrizzleDatabase<typeof schema>) => unknown

describe.each(drivers)('Drizzle on %s', (driver) => {
  async function open() {
    const { transact, machine } = await opened(driver)
    await transact(`create table team (id integer primary key, name); create table role (id, name, team_id);
      create table kinds (at, flag, json, bytes, big);
      insert into team values (1, 'ops'), (2, 'sales'); insert into role values (7, 'pager', 1)`)
    return {
      apply: async (use: Use) => {
        const results = await machine.apply([
          { ...STAMPED, command: (db) => use(drizzle(db, options)) },
        ])
        await machine.commit([])
        return valueOf(results[0]!)
      },
      query: async (use: Use) => await machine.query!((db) => use(drizzle(db, options))),
    }
  }

  it.each(['apply', 'query'] as const)(
    'joins columns of one name, and follows relations, in %s',
    async (call) => {
      const run = (await open())[call]
      const [ops, pager] = [
        { id: 1, name: 'ops' },
        { id: 7, name: 'pager', teamId: 1 },
      ]
      const joined = await run((orm) => {
        const rows = orm.select().from(team).leftJoin(role, eq(role.teamId, team.id)).all()
        expectTypeOf(rows[0]!.role?.name).toEqualTypeOf<string | undefined>()
        return rows
      })
      expect(joined).toEqual([
        { team: ops, role: pager },
        { team: { id: 2, name: 'sales' }, role: null },
      ])
      const found = await run((orm) =>
        orm.query.team
          .findFirst({ with: { roles: { with: { team: true }, orderBy: role.id } } })
          .sync(),
      )
      expect(found).toEqual({ ...ops, roles: [{ ...pager, team: ops }] })
    },
  )

  it('maps values both ways, and refuses those that each server would compute', async () => {
    const { apply } = await open()
    const row = { at: new Date(5), json: { a: [1] }, bytes: Buffer.of(0, 255), big: 2n ** 70n }
    expect(await apply((orm) => orm.insert(kinds).values(row).returning().get())).toEqual({
      ...row,
      flag: true,
    })
    expect(String(await apply((orm) => orm.insert(kinds).values([row, {}]).run()))).toContain(
      'kinds.at',
    )
    expect(String(await apply((orm) => orm.update(kinds).set({ flag: false }).run()))).toContain(
      'kinds.at',
    )
    expect(await apply((orm) => orm.update(kinds).set(row).run())).toEqual({ changes: 1 })
  })

  it('undoes a nested transaction alone', async () => {
    const { apply, query } = await open()
    await apply((orm) =>
      orm.transaction((tx) => {
        tx.delete(team).where(eq(team.id, 1)).run()
        const undone = () => tx.transaction((inner) => inner.delete(team).run() && inner.rollback())
        expect(undone).toThrow(TransactionRollbackError)
      }),
    )
    expect(await query((orm) => orm.transaction((tx) => tx.select().from(team).all()))).toEqual([
      { id: 2, name: 'sales' },
    ])
  })

  it('fails for a violated constraint, a statement that was not run, and a write in a query', async () => {
    const { apply, query } = await open()
    expect(await apply((orm) => orm.update(team).set({ id: 1 }).run())).toBeInstanceOf(
      ConstraintViolated,
    )
    expect(await apply((orm) => orm.delete(team))).toBeInstanceOf(SqlError)
    await expect(query((orm) => orm.delete(team).run())).rejects.toThrow(SqlError)
    expect(await query((orm) => orm.select().from(team).all())).toHaveLength(2)
  })
})
