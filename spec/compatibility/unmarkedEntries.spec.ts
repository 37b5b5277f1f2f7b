import { join } from 'node:path'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import * as today from '../../tools/rig/library.ts'
import type { Library } from '../../tools/rig/released.ts'
import { sum } from '../docs/remedies/servers.ts'
import { frozen } from '../support/frozen.ts'
import { runOld, SMALL } from '../support/oldClusters.ts'

const MACHINES = {
  reducer: () => sum,
  database: ({ sqlite }: Library, directory: string) =>
    sqlite(join(directory, 'sum.db'), {
      driver: 'libsql',
      migrations: ['create table t (v)'],
      apply: (db, by: number) => void db.run('insert into t values (?)', by),
      query: (db) => db.get<{ n: number }>('select sum(v) n from t')!.n,
    }),
}

it.each(Object.entries(MACHINES))(
  'the entries that 0.2 has put into a %s count as neither failed nor successful, so a projection resets',
  async (kind, machineOf) => {
    const { directory } = await frozen('0.2', `unmarked-${kind}`, (old) =>
      runOld(old, 'a', { machine: machineOf(old.library, old.directory) }, async (a) => {
        await a.apply(1)
        await lastValueFrom(a.snapshot())
      }),
    )
    const machine = machineOf(today, directory) as today.Machine<
      number,
      number,
      number,
      null,
      number
    >
    const storage = today.file(join(directory, 'a'), SMALL)
    const node = today.raft({ id: 'a', machine, storage, log: false })
    node.connect()
    onTestFinished(() => node.stop())
    await node.ready()
    const first = await firstValueFrom(node.follow({ after: 0, query: null }))
    await node.apply(2)
    expect(first).toMatchObject({ type: 'reset', state: 1 })
    expect(node.history(1).map(({ ok }) => ok)).toEqual([undefined, true])
  },
)
