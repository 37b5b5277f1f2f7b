// Ends the operators at each point and by each cause, and compares what they said with what the machine applied.
import fc from 'fast-check'
import { firstValueFrom, from, interval, map, noop, Observable, take } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { seeded } from '../../extensions/testing/seeded.ts'
import { defineMachine, type RaftError, type RaftNode, type Storage } from '../../node/main.ts'
import { memory } from '../../adapters/storage/memory.ts'
import { propose, query } from '../../operators/index.ts'
import { schemaOf } from '../node/define/bank.ts'
import { VirtualCluster } from '../support/virtualCluster.ts'

const VALUES = 6
const TIMEOUT = 200

interface Fields {
  readonly n: number
  readonly flaw?: unknown
}
type Servers = VirtualCluster<unknown, unknown, unknown, unknown, unknown>

interface World {
  readonly servers: Servers
  readonly node: RaftNode<unknown, unknown, unknown, unknown>
  readonly breakDisk: () => void
}

interface Cause {
  /** Happens when the value at the point is read, or a few milliseconds later. */
  readonly event?: (world: World) => unknown
  /** Is a part of the value at the point. */
  readonly flaw?: unknown
  readonly source?: 'throws' | 'overflows'
  /** Whether commands may lack their result. */
  readonly leavesDoubt?: true
  readonly onlyCommands?: true
}

const isolate = ({ servers, node }: World): void =>
  servers.partition([[node.id], servers.ids.filter((id) => id !== node.id)])

const CAUSES: Record<string, Cause> = {
  'a stop': { event: ({ node }) => node.stop() },
  'a crash': { event: ({ servers, node }) => servers.crash(node.id), leavesDoubt: true },
  // A disk fails between the steps of its node, never within a subscriber.
  'a failed disk': {
    event: ({ servers, breakDisk }) => servers.clock.schedule(breakDisk),
    leavesDoubt: true,
  },
  'a transfer': {
    event: ({ servers }) => servers.node('a').transfer('c').subscribe({ error: noop }),
    leavesDoubt: true,
  },
  'an overflow': { source: 'overflows' },
  'an error of the source': { source: 'throws' },
  'a handler that throws': { flaw: 'throws', leavesDoubt: true },
  'an invalid value': { flaw: 'invalid', onlyCommands: true },
  'a value that is too large': { flaw: 'x'.repeat(2_000), onlyCommands: true },
  'a value that cannot be encoded': { flaw: Symbol('flaw'), onlyCommands: true },
  'a stop without a quorum': {
    event: (world) => (isolate(world), world.node.stop({ timeout: TIMEOUT })),
    leavesDoubt: true,
  },
  'an error of the source without a quorum': {
    event: isolate,
    source: 'throws',
    leavesDoubt: true,
  },
  'an invalid value without a quorum': {
    event: isolate,
    flaw: 'invalid',
    leavesDoubt: true,
    onlyCommands: true,
  },
}

const SETUPS = fc.record({
  seed: fc.nat(),
  concurrency: fc.constantFrom(1, 2, 4, 1024),
  kind: fc.constantFrom('iterable', 'async iterable', 'burst', 'paced'),
  delay: fc.constantFrom(undefined, 0, 1, 2, 4),
  ordered: fc.constantFrom(true, true, false),
  forward: fc.boolean(),
  isSchemaSlow: fc.constantFrom(false, false, true),
  maxOpenProposals: fc.constantFrom(2, 1024),
})
type Setup = typeof SETUPS extends fc.Arbitrary<infer T> ? T : never

function numberOf({ n, flaw }: Fields): number {
  if (flaw === 'throws') throw new Error('refused')
  return n
}

function start(id: string, { seed, isSchemaSlow, maxOpenProposals, forward }: Setup): World {
  const check = (value: unknown) =>
    (value as Fields).flaw === 'invalid'
      ? { issues: [{ message: 'invalid' }] }
      : { value: value as Fields }
  const schema = schemaOf<Fields>((value) =>
    isSchemaSlow ? Promise.resolve(check(value)) : check(value),
  )
  const machine = defineMachine({
    initial: [] as number[],
    commands: { put: { schema, apply: (all, put) => [[...all, numberOf(put)], put.n] } },
    queries: { put: (_, fields: Fields) => numberOf(fields), all: (all) => all },
  })
  const servers: Servers = new VirtualCluster()
  servers.failures$.subscribe(noop)
  let breakDisk = noop
  const breakable: Storage = (requests$) =>
    new Observable((subscriber) => {
      breakDisk = () => subscriber.error(new Error('the disk has failed'))
      return memory()(requests$).subscribe(subscriber)
    })
  const jitter = seeded(seed)
  for (const [i, own] of [...'abc'].entries()) {
    servers.restart(own, {
      ...{
        machine,
        members: [...'abc'],
        maxOpenProposals,
        maxCommandBytes: 1_000,
      },
      ...{ proposeTimeout: TIMEOUT, queryTimeout: TIMEOUT, forward: forward || id !== 'a' },
      random: () => (i + jitter() / 2) / 3,
      ...(own === id && { storage: breakable }),
    })
  }
  servers.pass(300)
  return { servers, node: servers.node(id), breakDisk }
}

function sourceOf(world: World, cause: Cause, point: number, { kind, delay }: Setup) {
  const { clock } = world.servers
  function* values() {
    for (let n = 0; n < VALUES; n++) {
      if (n === point && delay === undefined) cause.event?.(world)
      else if (n === point) clock.schedule(() => void cause.event?.(world), delay)
      if (n === point && cause.source === 'throws') throw new Error('the source has failed')
      yield { type: 'put', n, flaw: n === point ? cause.flaw : undefined }
    }
  }
  async function* later() {
    for (const value of values()) yield await Promise.resolve(value)
  }
  if (kind === 'burst' || cause.source === 'overflows') return from(values())
  const iterator = values()
  if (kind === 'paced')
    return interval(1, clock).pipe(
      take(VALUES),
      map(() => iterator.next().value),
    )
  return kind === 'iterable' ? iterator : later()
}

async function run(
  name: 'propose' | 'query',
  id: string,
  cause: Cause,
  point: number,
  setup: Setup,
) {
  const world = start(id, setup)
  const { servers, node } = world
  const limits =
    cause.source === 'overflows'
      ? { concurrency: Math.ceil(point / 2), buffer: Math.floor(point / 2) }
      : { concurrency: setup.concurrency }
  const operator =
    name === 'query' ? query(node, limits) : propose(node, { ...limits, ordered: setup.ordered })
  const seen = {
    results: [] as unknown[],
    applied: [] as number[],
    error: undefined as Partial<RaftError> | undefined,
  }
  const stream = operator(sourceOf(world, cause, point, setup)).subscribe({
    next: (result) => seen.results.push(result),
    error: (error: unknown) => (seen.error = error as RaftError),
  })
  for (let turn = 0; turn < 100 && !stream.closed; turn++) {
    await new Promise(setImmediate)
    servers.pass(turn < 20 ? 1 : 20)
    // A source that is read on demand may never reach its error without a quorum.
    if (turn === 50) servers.partition(undefined)
  }
  expect(stream.closed, 'the stream has ended').toBe(true)
  // Whatever is still on its way gets its chance.
  await servers.advance(5, 5)
  servers.partition(undefined)
  if (name === 'propose') {
    servers.pass(cause.event === undefined ? 20 : 700)
    const all$ = servers.node('c').query({ type: 'all' }, { timeout: 10_000 })
    seen.applied = (await servers.settle(firstValueFrom(all$))) as number[]
  }
  servers.stop()
  return seen
}

const below = (count: number): number[] => Array.from({ length: count }, (_, n) => n)

async function check(...given: Parameters<typeof run>): Promise<void> {
  const [name, , cause, point, { ordered, isSchemaSlow }] = given
  const { results, applied, error } = await run(...given)
  const { length } = results
  expect(results).toEqual(below(error === undefined ? VALUES : length))
  if (cause.event === undefined) expect(length, String(error?.message)).toBe(point)
  const { outcome = 'none', unconfirmed = 0 } = error ?? {}
  if (name === 'query') return void expect(unconfirmed).toBe(0)
  const sorted = [...new Set(applied)].sort()
  expect(ordered ? applied : applied.toSorted()).toEqual(sorted)
  expect(sorted.slice(0, length)).toEqual(results)
  expect(applied.filter((n) => n >= length + unconfirmed)).toEqual([])
  expect(outcome).toBe(unconfirmed === 0 ? 'none' : 'unknown')
  expect(length + unconfirmed).toBeLessThanOrEqual(VALUES)
  if (!cause.leavesDoubt && (ordered || !isSchemaSlow)) expect(outcome).toBe('none')
}

/** Tries `numRuns` setups for each operator, server, cause and point. */
export function describeEndings(numRuns: number): void {
  let seed = fc.readConfigureGlobal().seed! * 1_000
  describe.each([
    ['propose', 'the leader', 'a'],
    ['propose', 'a follower', 'b'],
    ['query', 'the leader', 'a'],
    ['query', 'a follower', 'b'],
  ] as const)('%s on %s', (name, _, id) => {
    for (const [title, cause] of Object.entries(CAUSES)) {
      if (name === 'query' && cause.onlyCommands) continue
      const first = (seed += VALUES)
      it(`${name} says what has happened, if ${title} ends it`, async () => {
        // One value in flight and one in the buffer always fit.
        for (const point of below(VALUES).slice(cause.source === 'overflows' ? 2 : 0)) {
          const property = fc.asyncProperty(fc.constant(point), SETUPS, (at, setup) =>
            check(name, id, cause, at, setup),
          )
          await fc.assert(property, {
            numRuns,
            seed: first + point,
            endOnFailure: true,
            unbiased: true,
          })
        }
      })
    }
  })
}
