import { concatMap, defer, of, type Observable } from 'rxjs'
import { Timeout, type Client } from 'rxraft/client'
import { IS_DEFAULT_TIMEOUT } from 'rxraft/internal'
import type { Command, Query, QueryResult, Result, Version, Write } from './store/types.ts'

interface Comparison {
  readonly key: string
  readonly expected: Uint8Array
  /** The write, on the condition that the key has this version. */
  readonly writeAt: (version: Version) => Write
  readonly timeout: number
  readonly isDefaultTimeout: boolean
  readonly now: () => number
}

/**
 * Writes if the key has a value: reads the key, and writes if its version is still the same. A version has one value, so
 * that is atomic, and servers of every release can do it. After another write in between, it compares again.
 */
export function writeIfValue(
  client: Pick<Client<Command, Result, Query, QueryResult>, 'propose' | 'query'>,
  { key, expected, writeAt, timeout, isDefaultTimeout, now }: Comparison,
): Observable<Result> {
  // All subscriptions share the write that may take effect, so that `retry()` applies it once.
  let open$: Observable<Result> | undefined
  const attempt = (deadline: number): Observable<Result> => {
    const left = () => ({
      timeout: Math.ceil(Math.max(1, deadline - now())),
      ...(isDefaultTimeout && { [IS_DEFAULT_TIMEOUT]: true }),
    })
    const finish = (write$: Observable<Result>): Observable<Result> =>
      write$.pipe(
        concatMap((result) => {
          if (result.ok) return of(result)
          if (open$ === write$) open$ = undefined
          if (now() >= deadline) throw new Timeout(timeout, 'none', `others keep writing "${key}"`)
          return attempt(deadline)
        }),
      )
    if (open$ !== undefined) return finish(open$)
    return client.query({ type: 'get', key }, left()).pipe(
      concatMap(({ items: [item] }) => {
        if (open$ !== undefined) return finish(open$)
        if (item === undefined || !isEqual(item.value, expected)) {
          return of<Result>({ ok: false, reason: 'condition', version: item?.version ?? 0 })
        }
        const options = { ...left(), project: resultOf }
        return finish((open$ = client.propose(writeAt(item.version), options)))
      }),
    )
  }
  return defer(() => attempt(now() + timeout))
}

const resultOf = ({ result }: { readonly result: Result }): Result => result

const isEqual = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, i) => byte === b[i])
