import { defer, filter, map, type MonoTypeOperatorFunction, type OperatorFunction } from 'rxjs'
import { structuredCodec } from '../../lib/codec.ts'
import type { View } from '../machines/driver.ts'

/** A result that cannot be encoded has no content to compare, and always counts as new. */
type Content = Uint8Array | undefined

/** A result of a query with its content. */
export interface EncodedView extends View {
  readonly content: Content
}

/** Encodes each result. An unchanged one keeps the bytes of the last, so that each subscriber compares only a reference. */
export const withContent: OperatorFunction<View, EncodedView> = (views$) =>
  defer(() => {
    let content: Content
    return views$.pipe(
      map(({ index, state }) => {
        const encoded = contentOf(state)
        if (!isSameContent(content, encoded)) content = encoded
        return { index, state, content }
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

const codec = structuredCodec()

function contentOf(result: unknown): Content {
  try {
    return codec.encode(result)
  } catch {
    return undefined
  }
}

const isSameContent = (a: Content, b: Content): boolean =>
  a !== undefined && (a === b || (a.length === b?.length && a.every((byte, i) => byte === b[i])))
