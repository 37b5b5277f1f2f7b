import type { OperatorFunction } from 'rxjs'
import type { Index } from '../../../lib/protocol/types.ts'
import type { Table } from '../../../lib/table/index.ts'

/** A row for each word, with an index on `entry`. */
export type WordTable = Table<number, { readonly entry: Index; readonly word: string }>

/** How a reducer keeps the words of a part. */
export type Words = string | WordTable

/** What a run needs to keep words in tables. Its caller brings that, so `rxraft/testing` does not load the tree. */
export interface Tables {
  readonly empty: WordTable
  /** Makes the text of each table from the rows that have changed. */
  readonly view: OperatorFunction<WordTable | undefined, string>
}

export const addWord = (words: Words, word: string): Words =>
  typeof words === 'string'
    ? words + word
    : words.with(words.size, { entry: parseInt(word, 10), word })

/** Reads a table through its index, so a wrong index gives a wrong text. */
export const textOf = (words: Words = ''): string =>
  typeof words === 'string'
    ? words
    : Array.from(words.rangeBy('entry'), ([, { word }]) => word).join('')
