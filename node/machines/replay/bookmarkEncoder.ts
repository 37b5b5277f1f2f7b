import type { Bookmark } from '../../../lib/protocol/comparison/state/replay.ts'

/** Has every field, so that two compare by the keys of either. */
type WholeBookmark = { readonly [K in keyof Required<Bookmark>]: Bookmark[K] }

/** Creates a function that gives the JSON of a bookmark. Each commit has one, and most differ only in their index. */
export function bookmarkEncoder(): (bookmark: WholeBookmark) => string {
  let last: WholeBookmark | undefined
  let rest = ''
  return (bookmark) => {
    if (last === undefined || !hasSameRest(last, bookmark)) {
      rest = JSON.stringify({ ...bookmark, index: undefined }).slice(1)
      last = bookmark
    }
    return `{"index":${bookmark.index},${rest}`
  }
}

function hasSameRest(a: WholeBookmark, b: WholeBookmark): boolean {
  let key: keyof Bookmark
  for (key in b) if (key !== 'index' && a[key] !== b[key]) return false
  return true
}
