import type { Observer } from 'rxjs'
import type { Line, Step, Trace } from './program.ts'

/** A release may add members to a value, and reword an error. */
const MEMBERS = [
  ...['type', 'index', 'term', 'command', 'result', 'ok', 'key', 'text', 'count', 'day'],
  ...[
    'id',
    'role',
    'leader',
    'former',
    'cause',
    'state',
    'counts',
    'shop',
    'blog',
    '0',
    '1',
    '2',
    '3',
  ],
]

function describeError(error: Error & Record<string, unknown>): object {
  const { name, code = name, outcome, retryable, unconfirmed } = error
  return { code, outcome, retryable, unconfirmed }
}

export class Recorder {
  readonly #lines: Line[] = []

  constructor(private readonly frame: () => number) {}

  get trace(): Trace {
    return [...this.#lines]
  }

  add(step: Step | undefined, item: Line['item'], event: string, given?: unknown): void {
    const value: unknown =
      given instanceof Error
        ? describeError(given as never)
        : typeof given === 'object'
          ? JSON.parse(JSON.stringify(given, MEMBERS))
          : given
    this.#lines.push({ frame: this.frame(), step, item, event, value })
  }

  observer(step: Step | undefined, item: Line['item']): Observer<unknown> {
    return {
      next: (value) => this.add(step, item, 'emits', value),
      error: (error) => this.add(step, item, 'fails', error),
      complete: () => this.add(step, item, 'completes'),
    }
  }
}
