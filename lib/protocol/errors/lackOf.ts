import { messageOf } from '../support/messageOf.ts'

/** What a server can run out of for a while. */
export type Resource = 'space' | 'descriptors'

const CODES: Record<Resource, RegExp> = {
  space: /\b(ENOSPC|EDQUOT)\b/,
  descriptors: /\b(EMFILE|ENFILE)\b/,
}

/** SQLite's codes differ between drivers, and get lost between threads. */
const FULL_DATABASE = /database or disk is full/

/** What the server lacks, if the error says so: a later attempt may then succeed. Takes a message too. */
export function lackOf(error: unknown): Resource | undefined {
  const code = typeof error === 'string' ? error : (error as { code?: unknown } | undefined)?.code
  if (CODES.space.test(String(code)) || FULL_DATABASE.test(messageOf(error))) return 'space'
  return CODES.descriptors.test(String(code)) ? 'descriptors' : undefined
}

export const isFull = (error: unknown): boolean => lackOf(error) === 'space'

/** SQLite has the same words for a broken disk, a quota, a sync without space, and an index of its WAL that cannot grow. */
export const mayBeFull = (error: unknown): boolean => /disk I\/O error/.test(messageOf(error))
