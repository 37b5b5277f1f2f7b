import { ConfigError } from '../../lib/protocol/errors.ts'
import type { ConsumeOptions, FollowOptions, ResumeOptions } from '../../lib/types/streams.ts'
import { parseCursor } from './cursors.ts'

const isIndex = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0

export function checkFollow(options: FollowOptions): void {
  checkKeys('follow', options, ['after', 'includeFailed', 'query', 'signal'])
  if (options.after !== undefined) parseCursor(options.after)
}

export function checkConsume(handle: unknown, options: Partial<ConsumeOptions> = {}): void {
  if (typeof handle !== 'function')
    throw new ConfigError('handle', handle, 'a function of a commit')
  checkKeys('consume', options, ['after', 'includeFailed', 'results', 'retryDelay'])
  const { after, retryDelay = 1 } = options
  checkConsumerStart(after)
  if (!Number.isFinite(retryDelay) || retryDelay <= 0)
    throw new ConfigError('retryDelay', retryDelay, 'ms, more than 0')
}

export function checkConsumerStart(after: unknown): void {
  if (after !== 'now' && !isIndex(after))
    throw new ConfigError(
      'after',
      after,
      "where a new consumer begins: write `{ after: 'now' }` for new commands only, or `{ after: 0 }` for the whole history too. A consumer that has run before goes on where it was",
    )
}

export function checkConsumerName(name: unknown): void {
  if (typeof name === 'string' && /^[\w.:/-]{1,100}$/.test(name)) return
  throw new ConfigError(
    'the name of a consumer',
    name,
    '1 to 100 ASCII letters, digits and _ . : / -',
  )
}

/** A misspelt position would silently begin somewhere else. */
function checkKeys(call: string, options: unknown, known: readonly string[]): void {
  const names = known.join(', ')
  if (typeof options !== 'object' || options === null) {
    throw new ConfigError(`the options of ${call}`, options, `an object with any of ${names}`)
  }
  const unknown = Object.keys(options).find((key) => !known.includes(key))
  if (unknown !== undefined)
    throw new ConfigError(`an option of ${call}`, unknown, `one of ${names}`)
}

export function checkSkip(options: ResumeOptions): void {
  checkKeys('resumeConsumer', options, ['skip'])
  const { skip = 0 } = options
  if (!isIndex(skip)) throw new ConfigError('skip', skip, 'the index of a commit')
}
