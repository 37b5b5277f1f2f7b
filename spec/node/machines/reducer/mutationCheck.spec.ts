import { expect, it } from 'vitest'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'

/** A caller reverses each result. Returns the number of warnings. */
async function warningsOf({
  bytes = 0,
  isCopy = false,
  strict = undefined as boolean | undefined,
}) {
  const codes: string[] = []
  const node = raft({
    id: 'a',
    machine: {
      initial: { ballast: 'x'.repeat(bytes), items: [0] },
      apply(state, item: number) {
        const items = [...state.items, item]
        return [{ ...state, items }, isCopy ? [...items] : items]
      },
    },
    log: ({ code }) => codes.push(code),
    storage: memory(),
    ...(strict !== undefined && { strict }),
  })
  node.connect()
  for (const item of [1, 2, 3]) (await node.apply(item)).reverse()
  await node.stop()
  return codes.filter((code) => code === 'state-changed').length
}

it.each([0, 100_000])(
  'a caller that changes the state of %i bytes through a result gets one warning',
  async (bytes) => {
    expect(await warningsOf({ bytes })).toBe(1)
    expect(await warningsOf({ bytes, strict: true })).toBe(1)
    expect(await warningsOf({ bytes, isCopy: true })).toBe(0)
    expect(await warningsOf({ bytes, strict: false })).toBe(0)
  },
)

/** A caller changes a new list of the rows in the state. Returns the number of warnings. */
async function warningsAfterRead(bytes: number, change: (rows: { id: number }[]) => unknown) {
  const codes: string[] = []
  const node = raft({
    id: 'a',
    machine: {
      initial: { ballast: 'x'.repeat(bytes), rows: [{ id: 1 }, { id: 2 }] },
      apply: (state, _: null) => [state, null],
      query: ({ rows }, _: null) => [...rows],
    },
    log: ({ code }) => codes.push(code),
    storage: memory(),
  })
  node.connect()
  // After so many batches, the check only samples the state.
  for (let i = 0; i < 110; i++) await node.apply(null)
  change(await node.read(null))
  await node.apply(null)
  await node.stop()
  return codes.filter((code) => code === 'state-changed').length
}

it.each([0, 100_000])(
  'a caller that changes the state of %i bytes through the result of a query gets a warning',
  async (bytes) => {
    expect(await warningsAfterRead(bytes, ([row]) => (row!.id = 3))).toBe(1)
    expect(await warningsAfterRead(bytes, (rows) => rows.reverse())).toBe(0)
  },
)
