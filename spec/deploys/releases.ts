import { combine } from 'rxraft'
import { database, insert, migrated, NEXT_VERSION, remove } from './database.ts'
import type { AnyMachine, Release } from './edit.ts'
import { book, cancel, reducers } from './reducers.ts'

export const FIRST: Release = { ...reducers(), ...database() }

export const WITH_CANCEL: Release = {
  ...reducers({ commands: { book, cancel: { since: 1, apply: cancel } } }),
  ...migrated(NEXT_VERSION, { commands: { book: insert, cancel: { since: 2, apply: remove } } }),
}

/** `combine`, for parts whose types the harness does not know. */
export const combined = combine as (parts: object, options?: object) => AnyMachine

/** Makes another machine of each of a release's machines. */
export const wrapped = (release: Release, wrap: (app: AnyMachine) => AnyMachine): Release =>
  Object.fromEntries(
    Object.entries(release).map(([kind, code]) => [kind, (path: string) => wrap(code(path))]),
  )
