import { TestScheduler } from 'rxjs/testing'
import type { Expected } from './drawings.ts'

let restore: (() => void) | undefined

/**
 * Reports each diagram of `expectObservable`, and whether it draws an end, until the returned function
 * is called. RxJS drops the dashes behind the last marble, so only its parser sees them.
 */
export function watchObservableDiagrams(
  onDiagram: (diagram: Expected, hasEnd: boolean) => void,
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
      const lastMarbleAt = messages.at(-1)?.frame ?? -Infinity
      onDiagram({ lastMarbleAt, until: end.frame }, /[|#]/.test(picture))
    }
    return messages
  }
  return (restore = () => {
    TestScheduler.parseMarbles = parse
    restore = undefined
  })
}
