import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { expect, it } from 'vitest'
import { libraryOf } from '../../../tools/rig/released.ts'
import { contentOf, fileIn, flip, machine, trio } from './damaged.ts'
import { kept, newDirectory, places, withVoters } from './support.ts'

const breakLog = (directory: string): void => flip(fileIn(directory, /^\d+\.log$/), 20)

const sumIn = (path: string) =>
  sqlite<number, unknown, null, unknown>(path, {
    migrations: ['create table sum (n integer); insert into sum values (0)'],
    apply: (db, by) => void db.run('update sum set n = n + ?', by),
    query: (db) => db.get('select n from sum'),
  })

it('two damaged replicas of three refuse, and one heals once the other is repaired', async () => {
  const { nodes, directories, notices, start, whole } = await trio()
  await Promise.all([nodes[1]!.stop(), nodes[2]!.stop()])
  directories.slice(1).forEach(breakLog)
  const before = directories.slice(1).map(contentOf)
  const refusal = { status: 'rejected', reason: { code: 'corrupt-log' } }
  expect(await Promise.allSettled([start(1), start(2)])).toMatchObject([refusal, refusal])
  expect(directories.slice(1).map(contentOf)).toEqual(before)
  expect(notices.findLast(({ code }) => code === 'replica-damaged')?.message).toContain('no leader')
  breakLog(directories[2]!)
  await Promise.all([start(1), start(2)])
  await whole()
  expect(await nodes[1]!.read(null)).toBe(5)
})

it('a replica heals a log and a database that are both damaged, inside or outside its directory', async () => {
  const outside = newDirectory()
  const pathOf = (n: number, directory: string) => join(n === 1 ? directory : outside, `${n}.db`)
  const { nodes, directories, start, whole } = await trio((n, directory) => ({
    machine: sumIn(pathOf(n, directory)),
  }))
  for (const n of [1, 2]) {
    const path = pathOf(n, directories[n]!)
    await nodes[n]!.stop()
    breakLog(directories[n]!)
    if (n === 1) writeFileSync(path, 'no database'.repeat(1_000))
    await start(n)
    await whole()
    expect(await nodes[n]!.read(null)).toEqual({ n: 5 })
    expect(readdirSync(join(path, '..'))).toContain(`${n}.db.damaged-1`)
  }
})

it('a replica heals when its database is damaged again after its own repair', async () => {
  let damages = 0
  const { nodes, start, whole } = await trio((_, directory) => {
    const path = join(directory, 'sum.db')
    const sum = sumIn(path)
    const open: typeof sum.open = (host) => {
      if (damages-- > 0) writeFileSync(path, 'no database'.repeat(1_000))
      return sum.open(host)
    }
    return { machine: { ...sum, open } }
  })
  const { id } = nodes[1]!
  await nodes[1]!.stop()
  damages = 2
  expect((await start(1)).id).not.toBe(id)
  await whole()
  expect(await nodes[1]!.read(null)).toEqual({ n: 5 })
})

it('a replica heals under a leader of 0.9, and its record survives a downgrade', async () => {
  const old = (await libraryOf()).replica
  const all = (await places(3)).map((place) => ({ ...place, machine }))
  const own = all[2]!
  const nodes = await Promise.all(all.map((place) => kept(old(place))))
  await Promise.all(nodes.map((node) => node.ready()))
  await nodes[0]!.apply(5)
  await nodes[2]!.stop()
  const upgraded = await kept(replica(own))
  expect(upgraded.id).toBe(nodes[2]!.id)
  await upgraded.stop()
  flip(join(own.directory, 'identity'), 20)

  // It stops as a newcomer, so 0.9 changes the record.
  const healed = await kept(replica(own))
  await healed.stop()
  expect(healed.id).not.toBe(upgraded.id)
  const downgraded = await kept(old(own))
  await downgraded.ready()
  await withVoters(downgraded, 3)
  await downgraded.stop()
  expect(readFileSync(join(own.directory, 'replica.json'), 'utf8')).toContain('"isNewcomer":false')
  const again = await kept(replica(own))
  expect([again.id, await again.read(null)]).toEqual([healed.id, 5])
})
