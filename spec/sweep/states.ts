// The states in which each member is used. To add one, add a row.
import { filter, firstValueFrom, noop } from 'rxjs'
import { isRaftError } from 'rxraft'
import { pass, sleep, within } from './world/clock.ts'
import type { Setup } from './world/cluster.ts'
import { listItems, put } from './world/machines.ts'
import type { Host, World } from './world/world.ts'

/** The files of `habits/`. */
export type HabitGroup =
  | 'operators'
  | 'loops'
  | 'subscribers'
  | 'failures'
  | 'signals'
  | 'handlers'
  | 'changes'
  | 'mistakes'

interface Row extends Setup {
  /** Whether calls work, or else what has become of the host by the end of the cell. */
  readonly outlook: 'serves' | 'refuses' | 'stops' | 'fails'
  /** Leads from a healthy cluster to the state. */
  readonly arrange?: (world: World) => unknown
  /** Runs just before the habit, in the same turn. */
  readonly before?: (world: World) => void
  /** Runs when the member is in use. */
  readonly later?: (world: World) => void
  /** The habits that can notice what is special here. `plain` always runs. Default: all. */
  readonly habits?: readonly HabitGroup[]
  /** Tries the members that a replica only passes on from its node, too. */
  readonly hasAllMembers?: boolean
}

export interface State extends Row {
  readonly host: Host
  /** Such as `node leader`. */
  readonly name: string
}

const stop = (world: World): void => void world.stop()
const fail = (world: World): void => world.cluster.fail()

function flood({ target }: World): void {
  for (let count = 0; count < 20; count++) {
    target.apply(put()).catch(noop)
    target.read(listItems()).catch(noop)
  }
}

/** Proves that the state has been reached. */
async function expectRefusal({ target }: World, code: string): Promise<void> {
  const error = await within(1_000, target.apply(put())).catch((error: unknown) => error)
  if (!isRaftError(error) || error.code !== code)
    throw new Error(`expected the error ${code}, but got ${String(error)}`)
}

const leader: Row = { outlook: 'serves' }
const follower: Row = { outlook: 'serves', servers: 2, follows: true }
const leaderless: Row = { outlook: 'refuses', servers: 3, start: 'minority' }
const overloaded: Row = {
  outlook: 'serves',
  hasLowLimits: true,
  before: flood,
  habits: ['loops', 'signals'],
}
const strict: Row = { outlook: 'serves', strict: true, habits: ['changes', 'mistakes'] }
const inProduction: Row = { outlook: 'serves', isInProduction: true, habits: ['mistakes'] }
const stopsLater: Row = { outlook: 'stops', later: stop }
const stopped: Row = { outlook: 'stops', arrange: (world) => within(30_000, world.stop()) }
const failsLater: Row = { outlook: 'fails', later: fail }
const failed: Row = { outlook: 'fails', arrange: fail }

/** A task holds the stop, and calls are still served. */
const stopping: Row = {
  outlook: 'stops',
  arrange(world) {
    world.node.onStop(() => sleep(150))
    stop(world)
  },
}

/** Of three processes with a vote, two end without passing theirs on. */
async function loseQuorum(world: World): Promise<void> {
  const { node, cluster } = world
  const allVote$ = node.status$.pipe(
    filter(({ members }) => members.voters.length === 3 && members.outgoing.length === 0),
  )
  await within(30_000, firstValueFrom(allVote$))
  const others = cluster.nodes.filter((other) => other !== node)
  await within(30_000, Promise.all(others.map((other) => other.stop({ timeout: 1 }))))
  await within(30_000, firstValueFrom(node.leader$.pipe(filter((leader) => leader === undefined))))
}

/** The option changes how a replica starts and ends, and not what it does with values. */
const onOneHost = (row: Row, ...habits: HabitGroup[]): Row => ({ ...row, sameHost: true, habits })

const ROWS: Record<Host, Record<string, Row>> = {
  node: {
    'not connected': { outlook: 'refuses', start: 'none' },
    leaderless,
    leader: { ...leader, servers: 2 },
    follower,
    alone: { outlook: 'serves', hasInstantDisk: true, habits: ['loops', 'subscribers'] },
    'on SQLite': {
      outlook: 'serves',
      machine: 'sqlite',
      habits: ['operators', 'loops', 'subscribers', 'handlers', 'changes'],
    },
    strict,
    'in production': inProduction,
    // With an instant disk, drain$ emits before the last refusals of a burst have arrived.
    overloaded: { ...overloaded, hasInstantDisk: true },
    'with a full disk': {
      outlook: 'refuses',
      async arrange(world) {
        world.cluster.fillDisk()
        await expectRefusal(world, 'no-space')
      },
    },
    diverged: {
      outlook: 'refuses',
      servers: 3,
      follows: true,
      machine: 'buggy',
      async arrange(world) {
        await within(30_000, world.cluster.peer.apply({ ...put(), tags: [] }))
        // The servers would compare their states by themselves, but much later.
        await within(30_000, world.cluster.peer.promises.verify())
        await pass(10_000, () => world.cluster.notices.includes('diverged'))
        await expectRefusal(world, 'diverged')
      },
    },
    removed: {
      ...follower,
      outlook: 'refuses',
      habits: ['loops', 'signals'],
      async arrange({ cluster, node }) {
        await within(30_000, cluster.peer.promises.change({ remove: [node.id] }))
        await pass(110)
      },
    },
    'deposed later': {
      outlook: 'serves',
      servers: 2,
      later: ({ node }) => void node.promises.transfer('b').catch(noop),
    },
    stopping,
    closing: { outlook: 'stops', before: stop },
    'stops later': stopsLater,
    stopped,
    'fails later': failsLater,
    failed,
  },
  replica: {
    leaderless,
    leader,
    follower: { ...follower, habits: ['subscribers', 'handlers'] },
    strict,
    stopping,
    'stops later': stopsLater,
    stopped,
    'fails later': { ...failsLater, hasAllMembers: true, habits: ['failures'] },
    failed,
    'sameHost leader': onOneHost(leader, 'subscribers'),
    'sameHost standby': onOneHost(follower, 'handlers'),
    'sameHost without a quorum': onOneHost({ outlook: 'refuses', servers: 3, arrange: loseQuorum }),
    'sameHost stopping': onOneHost(stopping, 'signals'),
    'sameHost stops later': onOneHost({ ...stopsLater, servers: 2 }, 'handlers'),
    'sameHost stopped': onOneHost(stopped),
    'sameHost fails later': onOneHost(failsLater, 'failures'),
  },
  client: {
    leader,
    strict,
    'in production': inProduction,
    overloaded,
    unreachable: { outlook: 'refuses', arrange: (world) => world.hangUp() },
    'stops later': stopsLater,
    stopped,
  },
}

const DIRECT: readonly State[] = Object.entries(ROWS).flatMap(([host, rows]) =>
  Object.entries(rows).map(([name, row]) => ({
    ...row,
    host: host as Host,
    name: `${host} ${name}`,
  })),
)

/** The states that a handle of `rxraft/thread` is tried in. */
const IN_THREAD =
  /^(node (?!not connected|alone|in production|on SQLite)|replica (leader|stopping|stopped|failed)$)/

export const STATES: readonly State[] = [
  ...DIRECT,
  ...DIRECT.filter(({ name }) => IN_THREAD.test(name)).map((state) => ({
    ...state,
    name: `thread: ${state.name}`,
    inThread: true,
  })),
]
