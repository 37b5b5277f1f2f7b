import { type BoundaryRow, type BoundaryRows, boundaryOf, optionCheck } from 'rxraft/internal'

/** Milliseconds between the attempts of a call that keeps failing, as in `rxraft/client`. */
const RETRY_PAUSE = 50

const checkNames = optionCheck({
  put: 'if timeout',
  delete: 'if timeout',
  get: 'consistency timeout',
  list: 'after limit consistency timeout',
})

type Call = Parameters<typeof checkNames>[0]

const eachCall = (rowOf: (name: Call) => BoundaryRow): Record<Call, BoundaryRow> => ({
  put: { takes: 2, hasOptions: true, ...rowOf('put') },
  delete: { takes: 1, hasOptions: true, ...rowOf('delete') },
  get: { takes: 1, hasOptions: true, ...rowOf('get') },
  list: { takes: 1, hasOptions: true, ...rowOf('list') },
})

/** One row for each member of a client of the store. */
const ROWS = {
  ...eachCall(() => ({ kind: 'call' })),
  promises: { kind: 'plain', members: eachCall(() => ({ kind: 'promise' })) },
  watch: { kind: 'stream', takes: 2 },
  connection$: { kind: 'stream', isHot: true },
  close: { kind: 'plain' },
} satisfies Record<string, BoundaryRow>

/** Gives the members of a store the laws of its client. */
export function withBoundary<T extends object>(
  client: object,
  members: T & Record<Exclude<keyof T, keyof typeof ROWS>, never>,
): T {
  const boundary = boundaryOf(client)!
  const check = (method: string, options: object | undefined): void =>
    checkNames(method.split('.').at(-1) as Call, options)
  return boundary.guard(
    { name: 'store', checkNames: check, pause: RETRY_PAUSE },
    ROWS as BoundaryRows<T>,
    members,
  )
}
