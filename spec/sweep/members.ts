// One row for each public member. `MemberRow` explains the columns.
import {
  count,
  firstValueFrom,
  from,
  lastValueFrom,
  noop,
  of,
  ReplaySubject,
  takeUntil,
  timer,
} from 'rxjs'
import type { Table } from 'rxraft/table'
import type { Observable, OperatorFunction } from 'rxjs'
import type { Feed } from 'rxraft'
import type { Handler, Member, MemberRow } from './member.ts'
import { EACH_SECOND, ownerNamed, type OwnerName } from './owners.ts'
import { sleep } from './world/clock.ts'
import { TIMEOUT } from './world/cluster.ts'
import { listItems, put, type App } from './world/machines.ts'
import type { World } from './world/world.ts'

type Rows = Record<string, MemberRow>

// Columns that many rows share.
const abortable = { options: {}, takesSignal: true } as const
const alsoOnReplicas = { hosts: ['node', 'replica'] } as const
const everywhere = { hosts: ['node', 'replica', 'client'] } as const
const command = { args: () => [put()] }
const query = { args: () => [listItems()] }
const handler = { args: (_: World, handle: Handler) => [handle] }
const job = { args: ({ jobId }: World) => [jobId] }
const promise = { kind: 'promise', ...abortable } as const

const appIn = (state: App | { app: App }): App => ('app' in state ? state.app : state)
const itemsIn = (state: App | { app: App }) => appIn(state).items

const addJob = ({ peerCoordinator }: World) => peerCoordinator.queue('jobs').add(put())
const doJob = ({ peerCoordinator }: World) =>
  firstValueFrom(peerCoordinator.queue('jobs').work(({ value }) => Promise.resolve(value)))

const YEARLY = '0 3 1 7 *'
const storeSchedule = ({ peerCoordinator }: World) =>
  peerCoordinator.queue('jobs').setSchedule('report', YEARLY, put())
const storedSchedule = { args: () => ['report'], prepare: storeSchedule }

/** Leaves the position of a consumer in the log. */
const consumeOnce = ({ cluster }: World) =>
  lastValueFrom(cluster.nodes[0]!.consume('old', noop, { after: 0 }).pipe(takeUntil(timer(70))), {
    defaultValue: undefined,
  })

/** What both a node and a part of its machine have. */
const MACHINE = {
  commits$: { kind: 'events' },
  state$: { kind: 'view', isBorrowed: true, needsReducer: true, essence: itemsIn },
  select: { kind: 'view', args: () => [itemsIn, undefined], isBorrowed: true, needsReducer: true },
  liveQuery: { kind: 'view', args: () => [listItems(), undefined] },
  follow: { kind: 'events', ...abortable, isIterable: true },
  'follow and run': {
    kind: 'service',
    ...abortable,
    options: { after: 0 },
    holdsStop: true,
    use: (feed$: Feed<unknown>, _, handle) => feed$.run(handle),
  },
  consume: {
    kind: 'service',
    args: (_, handle) => ['mailer', handle],
    options: { after: 0, results: true },
    isSerial: true,
    holdsStop: true,
  },
  apply: { ...promise, ...command, isBorrowed: true },
  read: { ...promise, ...query, isBorrowed: true },
  propose: { kind: 'call', ...command, options: {} },
  query: { kind: 'call', ...query, options: {}, isBorrowed: true },
} satisfies Rows

/** The cold calls of a node that `node.promises` has too. */
const OPERATING: Rows = {
  readIndex: { kind: 'call', options: {} },
  session: { kind: 'call' },
  snapshot: { kind: 'call' },
  transfer: { kind: 'call', args: () => [undefined] },
  upgrade: { kind: 'call', args: () => [undefined], options: {} },
  seal: { kind: 'call', args: () => [undefined], waits: true },
  change: { kind: 'call', options: { priorities: { a: 1 } }, waits: true },
  verify: { kind: 'call', options: { timeout: TIMEOUT } },
  // Each of these names the peer in some states, and the subject itself in others.
  repair: { kind: 'call', options: { from: 'b', timeout: TIMEOUT } },
  'repair from a': { kind: 'call', options: { from: 'a', timeout: TIMEOUT } },
  resumeConsumer: {
    kind: 'call',
    args: () => ['old'],
    options: {},
    prepare: consumeOnce,
  },
  forgetConsumer: { kind: 'call', args: () => ['old'], prepare: consumeOnce },
}

const firstRows = (table: Table<string, unknown>) => table.range({ limit: 10 })

const asPromises = (rows: Rows): Rows =>
  Object.fromEntries(Object.entries(rows).map(([key, row]) => [key, { ...row, kind: 'promise' }]))

/** The observer of the latest `submit`, as a stream. */
let submitted$ = new ReplaySubject<unknown>(1)

function submitArgs(): unknown[] {
  const result$ = (submitted$ = new ReplaySubject(1))
  const applied = (result: unknown) => (result$.next(result), result$.complete())
  return [put(), { applied, failed: (error: Error) => result$.error(error) }]
}

const HOLD = {
  ...handler,
  ...abortable,
  isSerial: true,
  isExclusive: true,
  holdsStop: true,
  waits: true,
}

const ROWS: Record<OwnerName, Rows> = {
  node: {
    ...MACHINE,
    ...OPERATING,
    commits$: { ...MACHINE.commits$, ...alsoOnReplicas },
    select: { ...MACHINE.select, ...alsoOnReplicas },
    consume: { ...MACHINE.consume, ...alsoOnReplicas },
    apply: { ...MACHINE.apply, ...alsoOnReplicas },
    'query stale': { ...MACHINE.query, options: { consistency: 'stale' } },
    leader$: { kind: 'view', ...alsoOnReplicas },
    role$: { kind: 'view' },
    members$: { kind: 'view', ...alsoOnReplicas },
    status$: { kind: 'events', ...alsoOnReplicas },
    removed$: { kind: 'events' },
    restored$: { kind: 'events' },
    drain$: { kind: 'events' },
    trace$: { kind: 'events', isBorrowed: true },
    ready: { ...promise, ...alsoOnReplicas, waits: true },
    stop: { kind: 'promise', ...alsoOnReplicas, options: {}, stops: true },
    onStop: {
      kind: 'local',
      ...handler,
      ...alsoOnReplicas,
      holdsStop: true,
      drive: (world) => void world.stop(),
    },
    backup: {
      ...promise,
      isIterable: true,
      use: (chunks: AsyncIterable<Uint8Array>) => lastValueFrom(from(chunks).pipe(count())),
    },
    submit: {
      kind: 'promise',
      args: submitArgs,
      options: {},
      isBorrowed: true,
      use: () => firstValueFrom(submitted$),
    },
    history: { kind: 'local', args: () => [1, undefined] },
    consumerStatus: { kind: 'local' },
    callCounts: { kind: 'local' },
  },
  'node.promises': asPromises({ ...OPERATING, propose: MACHINE.propose }),
  part: MACHINE,
  feed: { run: { kind: 'service', ...handler, holdsStop: true } },
  rows: {
    row: { kind: 'view', args: () => ['key'], isBorrowed: true, needsReducer: true },
    page: { kind: 'view', args: () => [firstRows], isBorrowed: true, needsReducer: true },
    all$: { kind: 'events', isBorrowed: true, needsReducer: true },
    changes$: { kind: 'events', isBorrowed: true, needsReducer: true },
  },
  operators: {
    commitsFrom: { kind: 'events', args: ({ node }) => [node, 1] },
    leaderChanges: { kind: 'events', args: ({ node }) => [node] },
    ofType: {
      kind: 'events',
      args: () => ['put'],
      use: (operator: OperatorFunction<unknown, unknown>, { node }) => operator(node.commits$),
    },
    whileLeader: {
      kind: 'service',
      args: ({ node }, handle) => [node, async (term: number) => await handle(term)],
    },
    propose: {
      kind: 'call',
      args: ({ node }) => [node],
      options: {},
      waits: true,
      isBorrowed: true,
      use: (operator: OperatorFunction<unknown, unknown>) => operator(of(put(), put())),
    },
    proposeWhenDue: {
      kind: 'events',
      args: ({ node }) => [node, put()],
      isBorrowed: true,
      use: (operator: OperatorFunction<number, unknown>) => operator(of(0)),
    },
    'propose with forward': {
      kind: 'call',
      args: ({ node }) => [node],
      options: { forward: true },
      waits: true,
      isBorrowed: true,
      use: (operator: (commands: unknown[]) => Observable<unknown>) => operator([put(), put()]),
    },
    query: {
      kind: 'call',
      args: ({ node }) => [node],
      options: {},
      isBorrowed: true,
      use: (operator: OperatorFunction<unknown, unknown>) => operator(of(listItems(), listItems())),
    },
  },
  replica: {
    waiting$: { kind: 'view' },
    isReady$: { kind: 'view' },
    resize: { kind: 'promise', args: ({ cluster }) => [cluster.nodes.length] },
    leave: { kind: 'promise', options: {}, stops: true },
  },
  client: {
    apply: { ...promise, ...command },
    read: { ...promise, ...query },
    propose: { kind: 'call', ...command, options: {} },
    query: { kind: 'call', ...query, options: {} },
    connection$: { kind: 'view' },
    liveQuery: MACHINE.liveQuery,
    commits: { kind: 'events', args: () => [1] },
    watch: { kind: 'events', args: () => [['coordination', { type: 'shared', name: 'value' }], 1] },
    announce: { kind: 'local', args: () => [['coordination', { type: 'process', name: 'one' }]] },
    reconnect: { kind: 'local' },
    close: { kind: 'local', stops: true },
  },
  coordinator: {
    schedule: {
      kind: 'events',
      args: () => ['tick', EACH_SECOND],
      ...abortable,
      isScheduled: true,
    },
    unschedule: { ...promise, args: () => ['tick'] },
    limit: { ...promise, args: () => ['limit'], options: { per: 1_000, max: 5 } },
    deleteLimit: { ...promise, args: () => ['limit'] },
    overview: promise,
  },
  schedule: {
    run: {
      kind: 'service',
      ...handler,
      ...abortable,
      ...everywhere,
      isSerial: true,
      holdsStop: true,
      isScheduled: true,
    },
  },
  queue: {
    work: {
      kind: 'service',
      ...handler,
      ...abortable,
      ...everywhere,
      holdsStop: true,
      drive: addJob,
    },
    repeat: {
      kind: 'events',
      args: () => ['tick', EACH_SECOND, put()],
      ...abortable,
      isScheduled: true,
    },
    events$: { kind: 'events', drive: addJob },
    watch: { kind: 'view', ...job, isFinite: true, drive: doJob },
    result: { ...promise, ...job, waits: true, drive: doJob },
    add: { ...promise, ...command },
    addOnce: { ...promise, ...command, options: { once: 'once' } },
    addAll: { ...promise, args: () => [[{ value: put() }]] },
    get: { ...promise, ...job },
    retry: { ...promise, ...job },
    remove: { ...promise, ...job },
    jobs: { ...promise, args: () => ['waiting'] },
    removeAll: { ...promise, args: () => ['waiting'] },
    counts: promise,
    retryAll: promise,
    delete: promise,
    pause: promise,
    resume: promise,
    setMaxRunning: { ...promise, args: () => [3] },
    setSchedule: { ...promise, args: () => ['report', YEARLY, put()] },
    getSchedule: { ...promise, ...storedSchedule },
    runSchedule: { ...promise, ...storedSchedule },
    deleteSchedule: { ...promise, ...storedSchedule },
    schedules: { ...promise, prepare: storeSchedule },
  },
  lock: {
    hold: { kind: 'call', ...HOLD, ...everywhere },
    holder$: {
      kind: 'view',
      drive: ({ peerCoordinator }) =>
        lastValueFrom(peerCoordinator.lock('lock').hold(() => sleep(10))),
    },
  },
  'lock.promises': { hold: { kind: 'promise', ...HOLD } },
  leader: {
    run: {
      isExclusive: true,
      kind: 'service',
      ...handler,
      ...abortable,
      ...everywhere,
      isSerial: true,
      holdsStop: true,
    },
    holder$: {
      kind: 'view',
      drive: ({ peerCoordinator }) =>
        firstValueFrom(peerCoordinator.leader('leader').run(() => sleep(10))),
    },
  },
  shared: {
    value$: {
      kind: 'view',
      drive: ({ peerCoordinator }) =>
        peerCoordinator.shared('value', {}).set({ tags: [String(Date.now())] }),
    },
    get: promise,
    set: { ...promise, ...command },
    delete: promise,
    update: {
      holdsStop: true,
      ...promise,
      args: (_, handle) => [async (value: unknown) => (await handle(value), put())],
      isExclusive: true,
    },
  },
}

export const MEMBERS: readonly Member[] = (Object.keys(ROWS) as OwnerName[]).flatMap((owner) =>
  Object.entries(ROWS[owner]).map(([label, row]) => ({
    hosts: ownerNamed(owner).hosts,
    ...row,
    name: `${owner}.${label}`,
    owner,
    key: label.split(' ')[0]!,
  })),
)
