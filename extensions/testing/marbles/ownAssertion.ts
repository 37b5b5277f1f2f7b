import type { TestScheduler } from 'rxjs/testing'

/**
 * Whether the assertion of a scheduler takes a value or an error for the expected one. Some assertions record each
 * failure, so ask only where the test would fail otherwise.
 */
export function isAccepted(
  scheduler: TestScheduler,
  field: 'value' | 'error',
  actual: unknown,
  expected: unknown,
): boolean {
  // An assertion may rely on the form that `expectObservable` gives it.
  const kind = field === 'value' ? 'N' : 'E'
  const messagesOf = (it: unknown) => [
    { frame: 0, notification: { kind, value: undefined, error: undefined, [field]: it } },
  ]
  const passes = (one: unknown, other: unknown): boolean => {
    try {
      return scheduler.assertDeepEqual(messagesOf(one), messagesOf(other)) !== false
    } catch {
      return false
    }
  }
  // An assertion that accepts anything, such as `() => {}`, proves nothing.
  return passes(actual, expected) && !passes('one value', 'another')
}
