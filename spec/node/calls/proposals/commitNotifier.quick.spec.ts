import { describe, expect, it } from 'vitest'
import { append, compact, emptyLog, truncate, type Log } from '../../../../lib/protocol/log.ts'
import {
  CommitNotifier,
  type LoggedBatch,
} from '../../../../node/calls/proposals/commitNotifier.ts'
import { commands } from '../../../operators/support.ts'

/** A notifier with the notifications of its observers. */
function createNotifier() {
  const notifier = new CommitNotifier<string>()
  const notified: string[] = []
  const addBatch = (index: number, term: number, ...names: string[]): LoggedBatch<string> => {
    const observers = names.map((name) => ({
      committed: (index: number, term: number) => notified.push(`${name} ${index}@${term}`),
      applied: () => undefined,
      failed: () => undefined,
    }))
    const added = { index, term, observers, nextResult: index, nextCommit: index }
    notifier.add(added)
    return added
  }
  const notify = (log: Log, commitIndex: number): string[] => {
    notifier.notify({ log, commitIndex })
    return notified.splice(0)
  }
  return { notifier, addBatch, notify }
}

const logOf = (...terms: readonly number[]): Log =>
  terms.reduce((log, term, i) => append(log, [commands(i + 1, term, 'x')]), emptyLog())

describe('CommitNotifier', () => {
  it('each observer is notified of its commit once', () => {
    const { addBatch, notify } = createNotifier()
    addBatch(2, 1, 'a', 'b', 'c')
    addBatch(5, 1, 'd')
    const log = logOf(1, 1, 1, 1, 1)
    expect(notify(log, 1)).toEqual([])
    expect(notify(log, 3)).toEqual(['a 2@1', 'b 3@1'])
    expect(notify(log, 3)).toEqual([])
    expect(notify(log, 5)).toEqual(['c 4@1', 'd 5@1'])
    expect(notify(log, 5)).toEqual([])
  })

  it('observers of replaced commands are not notified of a commit', () => {
    const { addBatch, notify } = createNotifier()
    addBatch(2, 1, 'a', 'b')
    expect(notify(logOf(1, 2, 2), 3)).toEqual([])
    expect(notify(logOf(1, 2, 2), 3)).toEqual([])
  })

  it('observers of compacted entries are not notified of a commit', () => {
    const { addBatch, notify } = createNotifier()
    addBatch(2, 1, 'a')
    expect(notify(compact(logOf(1, 1, 1, 1), 3), 4)).toEqual([])
  })

  it('a commit of a later term is reported before one of an earlier term at a higher index', () => {
    const { addBatch, notify } = createNotifier()
    addBatch(2, 1, 'a')
    addBatch(6, 1, 'z')
    addBatch(4, 3, 'b')
    addBatch(5, 3, 'c')
    const log = logOf(1, 1, 2, 3, 3)
    expect(notify(log, 4)).toEqual(['a 2@1', 'b 4@3'])
    expect(notify(log, 5)).toEqual(['c 5@3'])
  })

  it('observers that have their result are not notified of the commit', () => {
    const { addBatch, notify } = createNotifier()
    const added = addBatch(2, 1, 'a', 'b')
    added.nextResult = 3
    expect(notify(logOf(1, 1, 1), 3)).toEqual(['b 3@1'])
  })

  it('a commit is reported even if the log was truncated after it', () => {
    const { addBatch, notify } = createNotifier()
    addBatch(2, 1, 'a', 'b')
    const log = logOf(1, 1, 1)
    expect(notify(append(truncate(log, 2), [commands(3, 2, 'y')]), 2)).toEqual(['a 2@1'])
    expect(notify(append(truncate(log, 2), [commands(3, 2, 'y')]), 3)).toEqual([])
  })
})
