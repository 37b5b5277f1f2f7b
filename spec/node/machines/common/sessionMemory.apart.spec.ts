import { expect, it } from 'vitest'
import { Sessions } from '../../../../node/machines/common/sessions.ts'
import { collectGarbage } from '../../../support/memory.ts'

const SESSIONS = 10_000

function liveHeap(): number {
  collectGarbage()
  return process.memoryUsage().heapUsed
}

/** The sessions of clients that have sent their commands one at a time, and have left. */
function sessionsAfter(commands: number): Sessions {
  const sessions = new Sessions()
  for (let index = 1; index <= SESSIONS; index++) {
    const session = { index, term: 1 }
    sessions.open(session, { sessions: SESSIONS, results: 100, entries: 1e8 }, 'page')
    for (let sequence = 0; sequence < commands; sequence++) {
      sessions.lookup({ session, sequence, lowest: sequence }, index)
      sessions.storeResult({ session, sequence }, { index, term: 1, ok: true, result: sequence })
      sessions.boundResults()
    }
  }
  return sessions
}

it.each([1, 40])('a session takes less than 650 bytes after %i commands', (commands) => {
  const before = liveHeap()
  const sessions = sessionsAfter(commands)
  expect((liveHeap() - before) / sessions.size).toBeLessThan(650)
})

it('a session whose client has acknowledged its results takes less than 350 bytes', () => {
  const before = liveHeap()
  const sessions = sessionsAfter(7)
  for (let session = 1; session <= SESSIONS; session++) sessions.acknowledge({ session, lowest: 7 })
  expect((liveHeap() - before) / sessions.size).toBeLessThan(350)
})
