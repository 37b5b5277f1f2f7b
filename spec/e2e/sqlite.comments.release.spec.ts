// Each release read the comments of a migration in its own way. What it has applied keeps that effect.
import { migrationsIn } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { network } from 'rxraft/transport/memory'
import { lastValueFrom } from 'rxjs'
import { Journal } from '../../node/machines/durable/journal.ts'
import { insert, Server, upgrade } from '../adapters/machine/servers.ts'
import { TABLE } from '../adapters/machine/support.ts'
import { DiskServer, frozenServer } from './frozenServer.ts'

/** Every row shows that one part has run. */
const twoParts = (v: number, comment: string): string =>
  `${insert(v)};\n${comment}\n${insert(-v)}; update t set v = v`

const SHAPES = [
  ['.up.sql', '-- Downgrade'],
  ['.up.sql', '-- Down: votes against'],
  ['.up.sql', '-- Down'],
  ['.sql', '/* down */'],
  ['.sql', '-- Down: undo it'],
  ['.sql', '-- Down'],
  ['.sql', '-- migrate:down'],
] as const

const shapesFrom = (first: number): Record<string, string> =>
  Object.fromEntries(
    SHAPES.map(([ending, comment], i) => [first + i + ending, twoParts(first + i, comment)]),
  )

/** The rows, and the hashes that servers compare. */
async function stateOf(server: Server) {
  const rows = await server.select('select v from t order by id')
  const own = (await server.select('select * from _rxraft')) as object[]
  const { facts } = new Journal(
    own.map((row) => Object.values(row) as never),
    0,
  )
  return { rows, hashes: facts.changes.versionHashes, changes: await server.changeSum() }
}

const REVERSE = `${insert(7)};\n-- Reverse lookup\nupdate t set v = v + 1`

describe.each(['101af34', '620b42d', '0.4'] as const)(
  'migrations that %s has applied',
  (release) => {
    const applied = () =>
      frozenServer(release, 'sqlite-comments', async (old) => {
        await old.deploy({ '1.sql': TABLE, ...shapesFrom(10) })
        await old.node.apply(insert(1))
        await old.deploy(shapesFrom(20))
        await upgrade([old])
        await old.node.apply(insert(2))
        return stateOf(old)
      })

    it('keep their rows and hashes, in its database and in a replay of its log', async () => {
      const { server, value: before } = await applied()
      await server.deploy()
      expect(await stateOf(server)).toEqual(before)
      await server.deploy({ '30.up.sql': twoParts(30, '-- Downgrade') })
      await upgrade([server])
      const after = await stateOf(server)
      expect(after.rows).toEqual([...(before.rows as object[]), { v: 30 }, { v: -30 }])
      await server.stop()
      server.removeDatabase()
      await server.deploy()
      expect(await stateOf(server)).toEqual(after)
    })

    it('are the same on a new server that replays them', async () => {
      const [{ directory }, net] = [await applied(), network()]
      const a = new DiskServer(directory, undefined, 'a', ['a'], net)
      const b = new DiskServer(directory, undefined, 'b', [], net)
      await a.deploy({}, { settings: { snapshotTailBytes: 1 << 24 } })
      let copies = 0
      await b.deploy(
        {},
        {
          wrap: (machine) => ({
            ...machine,
            stage: (...chunk) => (copies++, machine.stage(...chunk)),
          }),
        },
      )
      await a.node.apply(insert(3))
      await lastValueFrom(a.node.change({ learners: ['b'] }))
      expect(await stateOf(b)).toEqual(await stateOf(a))
      expect(copies).toBe(0)
    })
  },
)

describe('after 0.4', () => {
  it('an upgrade that it has refused stays refused in a replay, and runs when it is tried again', async () => {
    const { server } = await frozenServer('0.4', 'sqlite-refused-upgrade', async (old) => {
      await old.deploy({ '1.sql': TABLE })
      await old.select()
      await old.deploy({ '2.up.sql': REVERSE })
      await expect(upgrade([old])).rejects.toThrow('may begin a down part')
      await old.node.apply(insert(1))
    })
    await server.deploy()
    await upgrade([server])
    await server.stop()
    server.removeDatabase()
    await server.deploy()
    expect(await server.select()).toEqual([{ v: 2 }, { v: 8 }])
  })

  it('the edits that the manual advises change no applied migration, and give a new cluster the same rows', async () => {
    const { server } = await frozenServer('0.4', 'sqlite-skipped-parts', async (old) => {
      await old.deploy({
        '1.sql': TABLE,
        '2.sql': twoParts(2, '/* down */'),
        '3.up.sql': twoParts(3, '-- Downgrade'),
      })
      await old.select()
    })
    await server.deploy({
      '2.sql': `-- migrate:up\n${twoParts(2, '-- migrate:down')}`,
      '3.up.sql': insert(3),
      '4.up.sql': insert(-3),
    })
    const fresh = new Server('a', 'libsql')
    await fresh.start({ migrations: migrationsIn(server.folder) })
    await upgrade([server])
    for (const one of [server, fresh])
      expect(await one.select()).toEqual([{ v: 2 }, { v: 3 }, { v: -3 }])
  })

  it('a first migration that has stopped its cluster runs', async () => {
    const { server } = await frozenServer('0.4', 'sqlite-failed-start', async (old) => {
      await old.deploy({ '1.sql': TABLE, '2.up.sql': REVERSE })
      expect(await old.failure).toMatchObject({ code: 'machine-failed' })
    })
    await server.deploy()
    expect(await server.select()).toEqual([{ v: 8 }])
  })
})
