import { asyncScheduler } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { errorsAt } from './compareStream.ts'
import { testSchedulerClock } from './testSchedulerClock.ts'

/** Begins an expectation, which fails the test unless `toBe` calls the returned function within the same run. */
export function beginExpectation(name: string): () => void {
  const checkInRun = (): void => {
    if (testSchedulerClock() === undefined)
      throw new ConfigError(name, 'called elsewhere', 'called inside testScheduler.run()')
  }
  checkInRun()
  const fail = errorsAt(beginExpectation)
  let isCompared = false
  asyncScheduler.schedule(() => {
    if (!isCompared) throw fail(`${name}() has compared nothing: call its toBe()`)
  })
  return () => {
    checkInRun()
    isCompared = true
  }
}
