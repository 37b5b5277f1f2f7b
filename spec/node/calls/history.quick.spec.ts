import { describe, expect, it } from 'vitest'
import { noop } from '../../../lib/protocol/batch.ts'
import { Compacted, ConfigError } from '../../../lib/protocol/errors.ts'
import { append, compact, emptyLog } from '../../../lib/protocol/log.ts'
import { msgpack } from '../../../lib/codec.ts'
import { Undecodable } from '../../../lib/codec/errors.ts'
import { history } from '../../../node/calls/history.ts'
import { SkippedEntries } from '../../../node/machines/common/skippedEntries.ts'
import { commands, requests, stateWith } from '../../operators/support.ts'

const log = append(emptyLog(), [
  noop(1, 1),
  commands(2, 1, 'a', 'b'),
  noop(4, 2),
  commands(5, 2, 'c'),
  commands(6, 2, 'd', 'e'),
])
const codec = msgpack<string>()
const applied = (appliedIndex: number) => stateWith({ log, appliedIndex })
const read = (appliedIndex: number, from: number, limit?: number) =>
  history(applied(appliedIndex), codec, from, limit).map(
    ({ index, term, command }) => `${command} ${index}@${term}`,
  )

describe('history', () => {
  it('the history has every applied command, and no other entries', () => {
    expect(read(7, 1)).toEqual(['a 2@1', 'b 3@1', 'c 5@2', 'd 6@2', 'e 7@2'])
  })

  it('the history has the bytes and the error of a command that the codec cannot decode', () => {
    const decode = (bytes: Uint8Array): string => {
      const text = codec.decode(bytes)
      if (text === 'b') throw new Error('no b')
      return text
    }
    const error = new Undecodable(new Error('no b'))
    const commits = history(applied(7), { ...codec, decode }, 2, 3)
    expect(commits).toEqual([
      { index: 2, term: 1, command: 'a' },
      { index: 3, term: 1, command: Uint8Array.of(0xa1, 0x62), error },
      { index: 5, term: 2, command: 'c' },
    ])
  })

  it('the history ends with the last applied command, even in the middle of a batch', () => {
    expect(read(6, 1)).toEqual(['a 2@1', 'b 3@1', 'c 5@2', 'd 6@2'])
    expect(read(0, 1)).toEqual([])
  })

  it('the history begins at the given index, even in the middle of a batch', () => {
    expect(read(7, 5)).toEqual(['c 5@2', 'd 6@2', 'e 7@2'])
    expect(read(7, 7)).toEqual(['e 7@2'])
    expect(read(3, 3)).toEqual(['b 3@1'])
    expect(read(7, 8)).toEqual([])
    expect(read(7, 1000)).toEqual([])
  })

  it('the history continues with the next batch', () => {
    expect(read(7, 3)).toEqual(['b 3@1', 'c 5@2', 'd 6@2', 'e 7@2'])
  })

  it('the history has at most `limit` commands, and is empty only if there are no more', () => {
    expect(read(7, 1, 1)).toEqual(['a 2@1'])
    expect(read(7, 4, 1)).toEqual(['c 5@2'])
    expect(read(7, 2, 3)).toEqual(['a 2@1', 'b 3@1', 'c 5@2'])
  })

  it('the history can be read in parts of any size without a gap', () => {
    for (let limit = 1; limit <= 6; limit++) {
      const pieces: string[] = []
      let from = 1
      for (;;) {
        const piece = history(applied(7), codec, from, limit)
        if (piece.length === 0) break
        pieces.push(...piece.map(({ command }) => command))
        from = piece.at(-1)!.index + 1
      }
      expect(pieces).toEqual(['a', 'b', 'c', 'd', 'e'])
    }
  })

  it('the history refuses an index below 1', () => {
    for (const from of [0, -1, 1.5, NaN]) {
      expect(() => read(7, from)).toThrow(ConfigError)
      expect(() => read(7, from)).toThrow(
        `from is ${from}: it should be a whole number, at least 1`,
      )
    }
  })

  it('the history throws Compacted, with the first index, if the log begins later', () => {
    const short = compact(log, 4)
    const state = stateWith({ log: short, appliedIndex: 7 })
    expect(history(state, codec, 5).map(({ command }) => command)).toEqual(['c', 'd', 'e'])
    for (const from of [1, 4]) {
      expect(() => history(state, codec, from)).toThrow(Compacted)
      expect(() => history(state, codec, from)).toThrow(/index \d is compacted: .* begins at 5/)
    }
  })

  it('the history has no entries that are not applied yet', () => {
    const state = stateWith({ log: emptyLog({ index: 9, term: 2 }), appliedIndex: 7 })
    expect(() => history(state, codec, 8)).toThrow(Compacted)
    expect(history(state, codec, 10)).toEqual([])
  })

  it('the history has each request once, without its header', () => {
    const session = { index: 1, term: 1 }
    const batch = requests(1, 1, { sessions: 9, results: 9, entries: 9 }, [
      { session, sequence: 0, lowest: 0 },
      'a',
    ])
    const again = requests(3, 1, [{ session, sequence: 0, lowest: 0 }, 'a'])
    const log = append(emptyLog(), [batch, again, commands(4, 1, 'b')])
    const repeats = new SkippedEntries()
    repeats.add(3)
    const from = (index: number) =>
      history(stateWith({ log, appliedIndex: 4 }), codec, index, 10, repeats).map(
        ({ index: at, command }) => `${command} ${at}`,
      )
    expect(from(1)).toEqual(['a 2', 'b 4'])
    expect(from(3)).toEqual(['b 4'])
    repeats.compact(3)
    expect(repeats.piece()).toEqual({ base: 2, indexes: [3] })
    expect(from(3)).toEqual(['b 4'])
    expect(() => from(2)).toThrow(new Compacted(2, 3))
    repeats.compact(4)
    expect(repeats.piece()).toEqual({ base: 3, indexes: [] })
  })
})
