import { diceOf, type Dice } from '../dice.ts'
import type { Fault, Program, Step } from '../program.ts'
import type { AddJobs, Login, Note, ServiceStep } from './steps.ts'

/** Steps, and the ms between them. */
type Story = readonly (ServiceStep | Fault | number)[]

/** After so long, every call has ended, and the page is connected if it may be. */
const QUIET_MS = 12_000

/** A program with jobs: a marble test, or one with a page that logs in. */
export function generateServices(seed: number): Program {
  const dice = diceOf(seed)
  return seed % 2 === 0 ? marbleTest(dice) : site(dice)
}

function schedule(story: Story) {
  let at = 0
  const steps = story.flatMap((it): Step[] =>
    typeof it === 'number' ? ((at += it), []) : [{ at, ...it }],
  )
  return { steps, end: at }
}

const jobs = ({ some, pick, chance }: Dice, on: string, via: AddJobs['via']): AddJobs => ({
  ...{ do: 'addJobs', on, via, failures: some(3, () => pick(0, 0, 0, 1, 2)) },
  ...(chance(0.3) && { key: 'one' }),
})

function marbleTest(dice: Dice): Program {
  const { pick, chance, some } = dice
  const server = () => pick('a', 'b', 'c')
  const worker = server()
  const withJobs = (): Story => [
    { do: 'work', on: worker, concurrency: pick(1, 2), takes: pick(0, 3) },
    40,
    ...some(3, () => [jobs(dice, pick(worker, server()), 'enqueue'), 30]).flat(),
  ]
  const leading = (): Story => [
    { do: 'lead', on: pick('a', 'a', 'c'), via: pick('the operator propose', 'node.propose') },
    { do: 'lead', on: pick('a', 'c', 'c'), via: pick('click a', 'click x') },
    30,
  ]
  const expiring = (): Story => [
    20,
    { do: 'expire', source: pick('select', 'shared select'), rows: pick(1, 4), after: 40 },
    10,
  ]
  const loss = pick<Story[]>(
    [],
    [{ do: 'transfer' }, 30, { do: 'transfer' }],
    [{ do: 'crash', on: 'a' }, 30, { do: 'restart', on: 'a' }],
  )
  const cluster = pick('cluster', 'cluster', 'productionCluster')
  return {
    ...{ time: 'marbles', cluster, size: 3, machine: 'jobs' },
    options: cluster === 'cluster' && chance(0.3) ? { behavesLike: '0.8' } : {},
    claim: { via: 'expectLeader', on: 'b' },
    ...schedule([...pick(withJobs, withJobs, leading, leading, expiring)(), ...loss, 120]),
  }
}

function site(dice: Dice): Program {
  const { pick, chance, some } = dice
  const worker = (on: string, concurrency: number): ServiceStep => ({
    ...{ do: 'work', on, concurrency, takes: pick(0, 100) },
    ...(on !== 'page' && chance(0.2) && { after: 2_000 }),
  })
  const live = { do: 'look', on: 'page', via: 'liveQuery' } as const
  // The first job of a page opens its session.
  const working: Story = [
    worker('page', 1),
    500,
    { do: 'addJobs', on: 'page', via: 'add', failures: [0] },
  ]
  const begin: Story = [
    1_000,
    worker('c', 3),
    ...(chance(0.5) ? [worker('b', 1)] : []),
    ...pick<Story[]>([], [], [live], [live, ...working], working),
    { do: 'note', on: 'page', via: 'apply', texts: ['allowed'] },
    3_000,
  ]
  return {
    ...{
      time: 'promises',
      cluster: 'productionCluster',
      size: 3,
      options: { forward: true, behavesLike: '0.8' },
    },
    machine: pick('jobs', 'jobs', 'jobs in SQLite'),
    proof: pick('opaque token', 'JWT', 'fresh JWT', 'fresh JWT', 'cookie'),
    ...(chance(0.5) && { known: ['b'] }),
    ...schedule([
      ...begin,
      ...some(2, () => [...episode(dice), QUIET_MS]).flat(),
      { do: 'look', on: 'page', via: 'read' },
      1_000,
    ]),
  }
}

function episode(dice: Dice): Story {
  const { pick, chance, some } = dice
  const notes = (on: string, ...texts: Note['texts']): Note => ({
    ...{ do: 'note', on, via: pick('await', 'apply', 'apply', chance(0.3) ? 'operator' : 'await') },
    texts: some(3, () => pick(...texts)),
  })
  const login = (): Login => ({
    do: 'login',
    user: pick('ann', 'bob', 'bob', chance(0.3) ? 'nobody' : 'ann'),
    endsFormer: chance(0.7),
  })
  const reconnect = (): Story => (chance(0.4) ? [pick(0, 300), { do: 'reconnect' }] : [])
  const anyJobs = () => jobs(dice, pick('page', 'page', 'b', 'c'), pick('add', 'enqueue'))
  const isTimed = true
  const calm = (): Story => [
    { ...notes(pick('page', 'b'), 'allowed', 'allowed', 'throws'), isTimed },
    500,
    { ...anyJobs(), isTimed },
  ]
  const refusals = (): Story => [
    {
      do: 'note',
      on: 'page',
      via: 'await',
      texts: Array<'forbidden'>(10).fill('forbidden'),
      isTimed,
    },
    pick(0, 3_000),
    { do: 'look', on: 'page', via: 'read', isTimed },
  ]
  const newLogin = (): Story => [login(), ...reconnect(), 200, notes('page', 'allowed')]
  const outage = (): Story => [
    ...(chance(0.5) ? [jobs(dice, pick('page', 'page', 'b'), 'add'), 50] : []),
    { do: 'offline' },
    200,
    notes('page', 'allowed'),
    ...(chance(0.7) ? [login(), 500] : [500]),
    ...reconnect(),
    { do: 'online' },
  ]
  const addAndBlock: Story = [
    { do: 'addJobs', on: 'page', via: 'add', failures: [0], isTimed },
    1,
    { do: 'blocked' },
    2_500,
  ]
  const busyProducer = (): Story => [...addAndBlock, ...addAndBlock]
  const failover = (): Story => [
    ...pick<Story[]>([{ do: 'transfer' }], [{ do: 'crash', on: 'a' }]),
    10,
    notes('page', 'allowed'),
    3_000,
    { do: 'restart', on: 'a' },
    jobs(dice, 'page', 'add'),
  ]
  return pick(
    calm,
    refusals,
    refusals,
    newLogin,
    newLogin,
    outage,
    outage,
    busyProducer,
    failover,
  )()
}
