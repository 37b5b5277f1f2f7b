import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { firstValueFrom } from 'rxjs'
import { Table } from 'rxraft/table'
import { expect, it, onTestFinished } from 'vitest'
import { sqlite } from '../../../adapters/machine/sqlite.ts'
import {
  decode,
  encode,
  encodeResults,
  pack,
} from '../../../adapters/machine/sqlite/thread/messages.ts'
import { TestCluster } from '../../adapters/client/harness.ts'

const table = Table.from([['1A', 'ada']])
const padding = new Array<number>(20).fill(0)

it.each<[string, () => unknown, unknown]>([
  ['an iterator', () => table.range(), [['1A', 'ada']]],
  ['a nested iterator', () => ({ seats: [table.keys()] }), { seats: [['1A']] }],
  ['an iterator late in a list', () => [...padding, table.keys()], [...padding, ['1A']]],
])('a client gets %s of a query as an array', async (_, query, expected) => {
  const machine = { initial: 0, apply: () => [0, { seats: table.keys() }], query } as never
  const client = (await TestCluster.open('a', {}, { machine })).client()
  expect(await firstValueFrom(client.query('seats'))).toEqual(expected)
  expect((await firstValueFrom(client.propose(1))).result).toEqual({ seats: ['1A'] })
})

it('the generator of a SQLite query reads the database, and its items pass between threads', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-'))
  const machine = sqlite(join(directory, 'app.db'), {
    migrations: [],
    apply: () => {},
    *query(db, _: null) {
      for (const n of [1, 2]) yield db.get<{ n: number }>('select ? as n', n)!.n
    },
  })
  onTestFinished(async () => {
    await machine.close()
    rmSync(directory, { recursive: true })
  })
  await machine.open()
  const result = await machine.query!(null)
  expect([result.next().value, ...result]).toEqual([1, 2])
  expect(decode(encode(pack({ ok: true, result })))).toEqual([[1, 2]])
})

it('the iterator of a SQLite command passes between threads', () => {
  expect(decode(encodeResults([{ ok: true, result: table.keys() }]))).toEqual([[['1A']]])
  const late = { ok: true, result: [...padding, table.keys()] } as const
  expect(decode(encodeResults([late]))).toEqual([[[...padding, ['1A']]]])
})
