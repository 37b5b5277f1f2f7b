import { TestScheduler } from 'rxjs/testing'
import type { Millis } from '../../../lib/protocol/types.ts'

let restore: (() => void) | undefined

/**
 * Reports the length of each diagram of `expectObservable`, and whether it draws an end, until the returned function
 * is called. RxJS drops the dashes behind the last marble, so only its parser sees them.
 */
export function watchObservableDiagrams(
  onDiagram: (length: Millis, hasEnd: boolean) => void,
): () => void {
  // A test that throws while it draws never gets to its end.
  restore?.()
  const parse = Reflect.get(TestScheduler, 'parseMarbles')
  TestScheduler.parseMarbles = (...given) => {
    const messages = parse.apply(TestScheduler, given)
    const [picture, , , isExpected, isInRun] = given
    if (isExpected === true && isInRun === true) {
      const end = parse
        .call(TestScheduler, `${picture}|`, undefined, undefined, false, true)
        .at(-1)!
      onDiagram(end.frame, /[|#]/.test(picture))
    }
    return messages
  }
  return (restore = () => {
    TestScheduler.parseMarbles = parse
    restore = undefined
  })
}
