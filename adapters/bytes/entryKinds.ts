import type { EntryKind } from '../../lib/protocol/batch.ts'

/** The number that stands for each kind of entry, in files and in messages. */
export const CODE_OF_KIND: Readonly<Record<EntryKind, number>> = {
  command: 0,
  noop: 1,
  members: 2,
  request: 3,
  withheld: 4,
  skip: 5,
}

export const KIND_OF_CODE: ReadonlyMap<number | undefined, EntryKind> = new Map(
  Object.entries(CODE_OF_KIND).map(([kind, code]) => [code, kind as EntryKind]),
)
