import { diceOf, type Dice } from './dice.ts'
import { idsOf, isCombined, KEYS } from './program.ts'
import type { Call, Claim, Fault, Options, Program, Read, Step, Views, Write } from './program.ts'

type Setup = Pick<Program, 'time' | 'cluster' | 'size' | 'machine' | 'options'>

/** After so long without a call, every view has caught up, also one that may wait for a second. */
const QUIET_MS = 2_000

export function generate(seed: number): Program {
  const dice = diceOf(seed)
  const { pick, chance } = dice
  const time = (['promises', 'marbles', 'promises', 'marbles', 'busy'] as const)[seed % 5]!
  const setup: Setup = {
    time,
    cluster: pick('cluster', 'productionCluster'),
    size: time === 'busy' ? pick(1, 3) : chance(0.08) ? 5 : pick(1, 3, 3),
    machine: pick('reducer', 'defineMachine', 'combine', 'combine', 'combine with main'),
    options: { ...(chance(0.4) && { pureQueries: true }), ...limits(dice, time) },
  }
  return { ...setup, ...{ promises, marbles, busy }[time](dice, setup) }
}

function limits({ chance, pick }: Dice, time: Program['time']): Options {
  if (time === 'busy') return { forward: true }
  return {
    ...(chance(0.7) && { forward: true }),
    ...(chance(0.1) && { leaseReads: true }),
    ...(chance(0.15) && { maxOpenProposals: pick(1, 3) }),
    ...(chance(0.1) && { maxOpenQueries: pick(1, 2) }),
    ...(chance(0.1) && { maxSessions: pick(1, 2) }),
    ...(chance(0.2) && { snapshotEntries: pick(4, 12), snapshotTailBytes: 0 }),
  }
}

/** Bursts of calls and faults. The clock of the queries moves only between them. */
function promises(dice: Dice, setup: Setup) {
  const { pick, chance } = dice
  const steps: Step[] = subscriptions(dice, setup).map((call) => ({ at: pick(0, 0, 600), ...call }))
  let at = pick(0, 700, 700)
  for (let bursts = 2; bursts > 0; bursts--) {
    const part = chance(0.7) && { part: placeOf(dice, setup).part }
    for (const action of actions(dice, setup)) {
      at += pick(0, 0, 1, 3, 20, 20, 150, 500)
      steps.push({ at, ...action, ...('part' in action && part) })
    }
    steps.push({ at: (at += QUIET_MS), do: 'nextDay' })
  }
  return { steps, end: at + 1 }
}

function marbles(dice: Dice, setup: Setup) {
  const { pick, chance, below } = dice
  const steps: Step[] = subscriptions(dice, setup).map((call) => ({ at: pick(0, 0, 14), ...call }))
  let at = pick(0, 14, 14)
  for (const action of actions(dice, setup)) {
    // A group such as `(a>bcde)` fills eight columns.
    at += 'part' in action ? pick(0, 0, 1, 2, 7) : 9 + below(12)
    steps.push({ at, ...action })
  }
  const flaw = chance(0.3) && { flaw: pick('wrong column', 'unused crash$', 'early end') }
  const claim: Claim = {
    via: pick('expectLeader', 'expectStream'),
    on: server(dice, setup),
    ...flaw,
  }
  return { steps, end: at + (claim.flaw === 'early end' ? 4 : 50), claim }
}

/** Single calls and faults would seldom form the longer stories by chance. */
function actions(dice: Dice, setup: Setup): (Call | Fault)[] {
  const { pick, chance, some } = dice
  const faultShare = pick(0, 0.15, 0.3)
  const any = () => (chance(faultShare) ? fault(dice, setup) : call(dice, setup))
  const place = placeOf(dice, setup)
  const writes = (more = {}): Call[] =>
    some(2, () => ({ ...place, ...write(dice, setup), ...more }))
  const deploy = (): Call[] => [
    ...writes(),
    ...[...'abab']
      .slice(0, setup.size > 1 ? 4 : 1)
      .map((on) => ({ ...place, on, do: 'operate', via: 'transfer' }) as const),
  ]
  function outage(): (Call | Fault)[] {
    const [begin, end] = pick(['isolate', 'heal'], ['cut', 'mend'], ['crash', 'restart'])
    const on = pick(place.on, 'a')
    const impatient = writes(pick({ cancel: 2 }, { timeout: 2 }))
    return [{ do: begin, on }, ...impatient, ...writes(), { do: end, on }, ...writes()]
  }
  return [...some(5, any), ...(chance(0.4) ? pick(deploy, outage, outage)() : []), ...some(5, any)]
}

/** One call at a time, because the order of overlapping calls depends on how long the views take. */
function busy(dice: Dice, setup: Setup) {
  const { pick, chance, some } = dice
  const place = placeOf(dice, setup)
  const steps: Step[] = [
    { at: 0, ...place, ...views(dice, setup, 500), via: 'select' },
    { at: 0, ...place, ...views(dice, setup, 500) },
  ]
  let at = 5 * QUIET_MS
  for (const via of some(5, () =>
    pick('await', 'await', 'apply', 'propose', 'submit', 'operator'),
  )) {
    const commands = some(via === 'await' ? 3 : 1, () => dice.below(KEYS))
    steps.push({ at, ...(chance(0.5) ? place : placeOf(dice, setup)), do: 'write', via, commands })
    steps.push({ at: (at += 2 * QUIET_MS), do: 'nextDay' })
  }
  return { steps, end: at + 1 }
}

function subscriptions(dice: Dice, setup: Setup): Call[] {
  const { chance, some } = dice
  const place = placeOf(dice, setup)
  const streams = some(3, () => ({ ...placeOf(dice, setup), ...stream(dice) }))
  if (chance(0.04)) return [{ ...place, ...views(dice, setup, 1), count: 1_000 }, ...streams]
  const mixed = (['liveQuery', 'select', 'liveQuery', 'select'] as const).map(
    (via) => ({ ...place, do: 'views', via, count: KEYS }) as const,
  )
  return [
    ...(chance(0.4) ? mixed : []),
    ...some(3, () => ({
      ...(chance(0.7) ? place : placeOf(dice, setup)),
      ...views(dice, setup, 300),
    })),
    ...streams,
    ...(chance(0.4) ? [{ ...placeOf(dice, setup), ...consume(dice, setup) }] : []),
  ]
}

const server = ({ pick }: Dice, { size }: Setup): string => pick('a', ...idsOf(size))

const placeOf = (dice: Dice, setup: Setup) => ({
  on: server(dice, setup),
  part: isCombined(setup) ? dice.pick('shop', 'blog') : ('shop' as const),
})

function call(dice: Dice, setup: Setup): Call {
  const { pick, chance } = dice
  const kinds = [write, write, write, write, write, read, read, operate, stream, fewViews]
  const made = pick(...kinds)(dice, setup)
  return { ...placeOf(dice, setup), ...made, ...(chance(0.12) && { cancel: pick(0, 1, 3, 30) }) }
}

const fewViews = (dice: Dice, setup: Setup): Views => views(dice, setup, 3)

function views({ pick, chance }: Dice, { time, options }: Setup, most: number): Views {
  const via = pick('select', 'select', 'select', 'liveQuery', 'liveQuery', 'liveQuery', 'rowsOf')
  const counts =
    time === 'busy' ? [1, 100, 101, most, most, most] : [1, 2, 4, 4, 4, 9, 9, 9, 40, most]
  const mayReadClock = via !== 'rowsOf' && time !== 'marbles' && options.pureQueries !== true
  const count = Math.min(most, pick(...counts))
  return { do: 'views', via, count, ...(mayReadClock && chance(0.5) && { readsClock: true }) }
}

const stream = ({ pick }: Dice) =>
  ({
    do: 'stream',
    via: pick(
      ...(['commits$', 'commits$', 'leader$', 'leader$', 'role$', 'state$', 'drain$'] as const),
      ...(['follow', 'commitsFrom', 'leaderChanges', 'whileLeader'] as const),
    ),
  }) as const

const consume = ({ pick, chance }: Dice, { time }: Setup) =>
  ({
    do: 'consume',
    after: pick(0, 'now'),
    results: chance(0.5),
    failsFor: pick(0, time === 'marbles' ? 60 : 2_000),
    takes: pick(0, 0, 2),
  }) as const

const timeoutOf = ({ chance, pick }: Dice) => chance(0.2) && { timeout: pick(1, 3, 10, 100) }

function write(dice: Dice, { time }: Setup): Write {
  const { pick, chance, below, some } = dice
  const withPromises =
    time === 'marbles' ? [] : (['await', 'await', 'apply', 'apply', 'promises'] as const)
  return {
    do: 'write',
    via: pick('propose', 'submit', 'ordered submit', 'operator', 'operator', ...withPromises),
    commands: some(pick(1, 2, 6), () =>
      chance(0.85) ? below(KEYS) : pick('changes nothing', 'throws', 'unknown', 'too large'),
    ),
    ...timeoutOf(dice),
  }
}

function read(dice: Dice, { time }: Setup): Read {
  const { pick, chance, below, some } = dice
  return {
    do: 'read',
    via: pick('query', 'operator', time === 'marbles' ? 'query' : 'read'),
    keys: some(3, () => (chance(0.9) ? below(KEYS) : KEYS)),
    consistency: pick(
      'linearizable',
      'linearizable',
      'stale',
      { within: 20 },
      { atLeast: 1 + below(12) },
    ),
    ...timeoutOf(dice),
  }
}

const operate = ({ pick }: Dice, { time }: Setup) =>
  ({
    do: 'operate',
    via: pick(
      'transfer',
      'transfer',
      'snapshot',
      'readIndex',
      time === 'marbles' ? 'transfer' : 'stop',
    ),
  }) as const

/** Many of these ask for what already holds, such as the restart of a running server. */
const fault = (dice: Dice, setup: Setup): Fault => ({
  do: dice.pick(
    'crash',
    'crash',
    'restart',
    'restart',
    'restart',
    'isolate',
    'isolate',
    'heal',
    'heal',
    'cut',
    'mend',
    'slowDisk',
  ),
  on: server(dice, setup),
})
