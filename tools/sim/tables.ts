import { connect, ignoreElements, map, merge, startWith, tap } from 'rxjs'
import { rowsOf, Table } from '../../lib/table/index.ts'
import type { Tables } from '../simulator/application/words.ts'

export const tables: Tables = {
  empty: Table.empty({ indexes: ['entry'] }),
  view: connect((tables$) => {
    const words: (string | undefined)[] = []
    const { changes$ } = rowsOf(tables$.pipe(startWith(undefined)))
    const updates$ = changes$.pipe(tap(({ key, after }) => (words[key] = after?.word)))
    // A run has too few rows for a pause, so all changes of a table come before its text.
    return merge(updates$.pipe(ignoreElements()), tables$.pipe(map(() => words.join(''))))
  }),
}
