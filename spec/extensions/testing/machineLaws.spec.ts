import { combine, type DurableMachine, type Machine } from 'rxraft'
import { sqlite } from 'rxraft/machine/sqlite'
import { machineLaws } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'

type List = Machine<string[], string, unknown, null, unknown>
type DurableList = DurableMachine<string, unknown, null, unknown>

const list: List = {
  initial: [],
  apply(words, word) {
    if (word === '') throw new Error('empty')
    return [[...words, word], words.length]
  },
  query: (words) => words,
}

const samples = { commands: ['x', '', 'y'], queries: [null] }

/** Runs the one law with `text` in its title. */
function check(text: string, machine: List | (() => DurableList)): Promise<void> {
  const laws: (() => Promise<void>)[] = []
  machineLaws((title, _, law) => title.includes(text) && laws.push(law), machine, samples)
  expect(laws).toHaveLength(1)
  return laws[0]!()
}

describe('a combined reducer', () => {
  machineLaws(it, combine({ old: list, added: list }, { main: 'old', since: { added: 1 } }), {
    commands: ['x', ['added', ''], ['added', 'y'], 'z'],
    queries: [null, ['added', null]],
  })
})

describe('the laws of machines find', () => {
  const inPlace: List['apply'] = (words, word) => {
    words.push(word)
    if (word === '') throw new Error('empty')
    return [words, 0]
  }

  it.each<[string, string, Partial<List>]>([
    ['a clock', 'later time', { apply: (words) => [words, Date.now()] }],
    ['an asynchronous reducer', 'applies commands', { apply: () => Promise.resolve() as never }],
    ['an invalid fingerprint', 'applies commands', { fingerprint: () => 'two words' }],
    ['a query that changes the state', 'batched', { query: (words) => words.pop() }],
    ['an effect of a failed command', 'that fails', { apply: inPlace }],
    ['a state that changes under its snapshot', 'read after', { apply: inPlace }],
    ['a snapshot that loses data', 'read after', { snapshot: (words) => [words.slice(1)] }],
  ])('%s', async (_, law, defect) => {
    await check(law, list)
    await expect(check(law, { ...list, ...defect })).rejects.toThrow()
  })

  const path = temporaryDirectories()
  const durable = (): DurableList =>
    sqlite(path(), {
      migrations: ['create table word (text text)'],
      apply: (db, word: string) => db.run('insert into word values (?)', word),
      query: (db, _: null) => db.all('select text from word'),
    })

  it.each<[string, string, (machine: DurableList) => Partial<DurableList>]>([
    [
      'rows that are never deleted',
      'latest rows',
      (machine) => {
        const commit = machine.commit.bind(machine)
        return { commit: (rows) => commit(rows.filter(([, value]) => value)) }
      },
    ],
    [
      'effects that commit before the rows',
      'open transaction',
      (machine) => {
        const apply = machine.apply.bind(machine)
        return {
          apply: (entries) =>
            Promise.resolve(apply(entries)).finally(() => void machine.commit([])),
        }
      },
    ],
    ['a restore that keeps the old database', 'staged', () => ({ restore: () => [] })],
  ])('%s', async (_, law, defect) => {
    await check(law, durable)
    const broken = (machine = durable()) => Object.assign(machine, defect(machine))
    await expect(check(law, broken)).rejects.toThrow('deep-equal')
  })
})
