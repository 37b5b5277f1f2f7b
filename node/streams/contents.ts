import { defer, filter, map, type MonoTypeOperatorFunction, type OperatorFunction } from 'rxjs'
import { encode } from '../../lib/codec/encode.ts'
import type { MarkedTable } from '../../lib/protocol/support/tableMark.ts'
import { isSameRow } from '../../lib/table/sameRow.ts'
import type { ResultView } from './resultViews.ts'

/** A result that cannot be encoded has no content to compare, and always counts as new. */
type Content = Outline | undefined

/** The bytes have a number in place of each table, so that no rows are read. */
interface Outline {
  readonly bytes: Uint8Array
  tables: readonly MarkedTable[]
}

/** A result of a query with its content. */
export interface EncodedView extends ResultView {
  readonly content: Content
}

/** Encodes each result. An unchanged one keeps the bytes of the last, so that each subscriber compares only a reference. */
export const withContent: OperatorFunction<ResultView, EncodedView> = (views$) =>
  defer(() => {
    let content: Content
    return views$.pipe(
      map((view) => {
        const encoded = contentOf(view.state)
        // The next tables are made from the latest, and older ones would stay in memory.
        if (isSameContent(content, encoded)) content!.tables = encoded!.tables
        else content = encoded
        return { ...view, content }
      }),
    )
  })

/** Unlike `distinctUntilChanged`, it keeps the latest of equal contents: a newcomer's first has bytes of its own. */
export const distinctContent: MonoTypeOperatorFunction<EncodedView> = (views$) =>
  defer(() => {
    let last: Content
    return views$.pipe(
      filter(({ content }) => {
        const isNew = !isSameContent(last, content)
        last = content
        return isNew
      }),
    )
  })

function contentOf(result: unknown): Content {
  const tables: MarkedTable[] = []
  try {
    const bytes = encode(result, 'state', 'state', (table) => tables.push(table))
    return { bytes: new Uint8Array(bytes), tables }
  } catch {
    return undefined
  }
}

const isSameContent = (a: Content, b: Content): boolean =>
  a !== undefined &&
  (a === b ||
    (a.bytes.length === b?.bytes.length &&
      a.bytes.every((byte, i) => byte === b.bytes[i]) &&
      a.tables.every((table, i) => isSameTable(table, b.tables[i]!))))

const isSameTable = (a: MarkedTable, b: MarkedTable): boolean =>
  String(a.indexes) === String(b.indexes) && isSameRow(a, b)
