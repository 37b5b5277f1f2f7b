import { isRaftError, type Notice, type RaftError } from 'rxraft'
import { describe, expect, it } from 'vitest'
import { manual, type Key } from './manual.ts'

/** A row of the table. */
export interface Remedy {
  readonly title: string
  /** The words that `follow` obeys. Each must be in the message that it gets, or in the manual's row for that key. */
  readonly advice: Readonly<Partial<Record<Key, string | readonly string[]>>>
  /** Provokes the trouble, does what the advice says, and asserts the recovery. */
  follow(): Promise<void>
}

export type Topics = Readonly<Record<string, readonly Remedy[]>>

/** The messages that the running row has got. */
let messages = new Map<Key, string>()

export function got(key: Key, message: string): string {
  messages.set(key, `${messages.get(key) ?? ''}${message}\n`)
  return message
}

export const gotNotice = ({ code, message }: Pick<Notice, 'code' | 'message'>): string =>
  got(`notice ${code}`, message)

/** Asserts that this error, or one of its causes, has the code. Returns that one. */
export function gotError<E extends RaftError>(code: string, error: unknown): E {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (!isRaftError(cause) || cause.code !== code) continue
    got(`error ${code}`, cause.message)
    if ('reason' in cause && (code === 'change-refused' || code === 'transfer-failed'))
      got(`${code} ${String(cause.reason)}`, cause.message)
    return cause as E
  }
  throw new Error(`expected the error ${code}, and got ${String(error)}`, { cause: error })
}

/** Returns what a call throws or rejects with, or else its result. */
export const outcomeOf = async (call: () => unknown): Promise<unknown> => {
  try {
    return await call()
  } catch (error) {
    return error
  }
}

/** The part of an advice that an operator would copy. */
export function copy(pattern: RegExp, text: string): string {
  expect(text).toMatch(pattern)
  return pattern.exec(text)![1]!
}

export function describeRemedies(topics: Topics): void {
  describe.each(Object.entries(topics))('%s', (_, remedies) => {
    it.each(remedies.map((it) => [it.title, it] as const))('%s', async (_, remedy) => {
      messages = new Map()
      await remedy.follow()
      for (const [key, words = []] of Object.entries(remedy.advice) as [Key, string[]][]) {
        // A symptom of troubleshooting has no message of its own.
        if (!key.startsWith('trouble ')) expect([...messages.keys()]).toContain(key)
        const told = `${messages.get(key) ?? ''}${manual.get(key) ?? ''}`
        for (const word of [words].flat()) expect(told, key).toContain(word)
      }
    })
  })
}
