import type { Position } from '../../lib/protocol/types.ts'
import type { Clock, NestedCommit } from '../../lib/types/machine.ts'

/** The context that `combine` gives to the commands of an application. */
export interface PartContext extends Position, Partial<Clock> {
  /**
   * Applies a command of a `Service` within this command, and returns its result. If this command throws, both are
   * undone. `enqueue` builds on it. Absent in a machine without a service.
   */
  readonly callService?: (name: string, command: unknown) => unknown
}

/**
 * Runs a command that may call services, and returns its value with those calls. `onUndo` registers what must happen if
 * the database undoes the latest call, and the command goes on.
 */
export function collectNested<X extends Position, T>(
  context: X,
  applyService: (name: string, command: unknown) => unknown,
  apply: (context: X & PartContext) => T,
  onUndo?: (forget: () => void) => void,
): readonly [value: T, nested: readonly NestedCommit[]] {
  const nested: NestedCommit[] = []
  let isOpen = true
  const callService = (name: string, command: unknown): unknown => {
    if (!isOpen) {
      throw new TypeError(`"${name}" is called after apply has returned: call it synchronously`)
    }
    const result = applyService(name, command)
    nested.push({ command: [name, command], result })
    onUndo?.(() => nested.pop())
    return result
  }
  try {
    // A spread would give each context a shape of its own in V8.
    return [apply(Object.assign({}, context, { callService })), nested]
  } finally {
    isOpen = false
  }
}
