import { asyncScheduler } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { errorsAt } from './compareStream.ts'
import { currentTest, type MarbleTest } from './marbleTest.ts'
import { testSchedulerClock } from './testSchedulerClock.ts'

/** Begins an expectation, which fails the test unless `toBe` calls the returned function within the same run. */
export function beginExpectation(name: string): () => MarbleTest {
  const checkInRun = (): MarbleTest => {
    const test = testSchedulerClock() && currentTest()
    if (test === undefined)
      throw new ConfigError(name, 'called elsewhere', 'called inside testScheduler.run()')
    return test
  }
  checkInRun()
  const fail = errorsAt(beginExpectation)
  let isCompared = false
  asyncScheduler.schedule(() => {
    if (!isCompared) throw fail(`${name}() has compared nothing: call its toBe()`)
  })
  return () => {
    isCompared = true
    return checkInRun()
  }
}
