// Each script reaches its case with any seed. Try more of them with SEEDS=50.
import { first, noop, switchMap } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { LAST_RELEASE, lastIndexIn, type Bug } from '../../../tools/simulator/application/books.ts'
import type { ClusterRun } from '../../../tools/simulator/application/clusterRun.ts'
import { presets, type Preset } from '../../../tools/simulator/application/presets.ts'
import { NO_BUG } from '../../../tools/simulator/application/world.ts'
import { StorageError } from '../../../lib/protocol/errors.ts'
import { ASK_MS } from '../../../lib/protocol/comparison/state/comparison.ts'
import { simulateScript } from '../../../tools/sim/everything.ts'
import { profiles } from '../../../tools/sim/profiles.ts'

const SEEDS = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, i) => i + 1)
const NEVER_MS = 1e9
const IGNORE = { error: noop }

/** No random crashes or snapshots get in the way of a script. */
const CALM: Preset = {
  ...presets.everything,
  features: ['promises', 'subscribers', 'consumers'],
  snapshotEntries: [10_000, 10_000],
  pauses: { restart: NEVER_MS, snapshot: NEVER_MS },
  hasCalmDatabases: true,
}

/** Strikes only an order with a risk of 0, which no caller draws. */
const RARE_BUG: Bug = { risk: Number.MIN_VALUE, effect: 'throws' }

/** After this deploy, no other restarts a server. */
function deployLastRelease({ stage, operator }: ClusterRun): void {
  stage.world.release = LAST_RELEASE
  for (const { id } of stage.running) operator.restart(id)
}

function failDeadlyCommitInReplay({ stage, consumers }: ClusterRun): void {
  const { application } = stage
  const { poison } = consumers!
  poison.arm()
  stage.started$.subscribe(({ id }) => {
    if (poison.index === undefined || application.struck.size > 0) return
    application.strikesFrom = poison.index
    application.strikes.set(id, 'flipOutcome')
  })
}

function loseSoundDatabase(run: ClusterRun): void {
  const { stage, states } = run
  const { application, cluster } = stage
  application.bugs.set('a', RARE_BUG)
  deployLastRelease(run)
  const order = { ...run.callers.soundOrder(), risk: 0 }
  stage.runningAs('b')!.node.apply(['ledger', order]).catch(noop)
  // Without a snapshot, the log would build the lost database anew.
  stage.repeat(200, () => {
    for (const at of stage.running) stage.at(at, ({ node }) => node.snapshot().subscribe(IGNORE))
  })
  cluster.clock.at(stage.end - 1, () => {
    const server = cluster.server('b')!
    server.crash(1)
    application.loseDatabase('b')
    states.outcomes.forget('b')
    server.start()
  })
}

/** The leader stops within the step that commits an entry, so neither its follower nor the model sees that step. */
function copyFailedDatabase(run: ClusterRun): void {
  const { stage, states, callers } = run
  const { application, cluster, model } = stage
  const isAhead = (ledger: string) => lastIndexIn(ledger) > model.last
  const open = application.durable.bind(application)
  let isDue = false
  application.durable = (id) => {
    const machine = open(id)
    const commit: typeof machine.commit = (...args) => {
      const done = machine.commit(...args)
      if (!isDue || !isAhead(application.inDatabase(id)!.ledger)) return done
      isDue = false
      throw new StorageError('commit failed')
    }
    return { ...machine, commit }
  }
  deployLastRelease(run)
  cluster.clock.at(stage.end - 1_500, () => {
    const source = stage.leader!
    const { id, node } = stage.running.find((other) => other.id !== source.id)!
    node
      .repair({ from: source.id })
      .pipe(switchMap(() => node.query(['ledger', null], { consistency: 'stale' })))
      .subscribe((ledger) => {
        if (isAhead(ledger)) stage.count('readAheadOfModel')
        states.served(id, 'a read', { ledger }, { atLeast: 0 })
      })
    // The first request for a chunk starts a snapshot. The source is back for a later one, and before an election.
    const snapshot$ = stage.step$.pipe(
      first(({ step }) => step.state.snapshots.latest !== undefined),
    )
    snapshot$.subscribe(() => {
      isDue = true
      source.node.apply(['ledger', callers.soundOrder()]).catch(noop)
      cluster.clock.after(ASK_MS / 2, () => source.server.start())
    })
  })
}

/** As a gate can, holds commands until the cluster has long been quiet. */
function holdSplittingCommand(run: ClusterRun): void {
  const { application, cluster, end } = run.stage
  application.bugs.set('a', RARE_BUG)
  deployLastRelease(run)
  for (const { node } of run.stage.running) {
    const { submit } = node
    const hold: typeof submit = ([, order], caller) =>
      void cluster.clock.at(end + 1_500, () =>
        submit(['ledger', { ...order, isInvalid: false, risk: 0 }], caller),
      )
    Object.assign(node, { submit: hold })
  }
}

describe.each(SEEDS)('with seed %i, a cluster recovers', (seed) => {
  async function faultsOf(
    nodes: number,
    preset: Partial<Preset>,
    script: (run: ClusterRun) => void,
    duration = 2_000,
  ) {
    const options = { seed, nodes, duration, faults: [] }
    const { violations, faults } = await simulateScript(options, { ...CALM, ...preset }, script)
    expect(violations).toEqual([])
    return Object.keys(faults)
  }
  const bugs = [NO_BUG, RARE_BUG]

  it('when a deadly commit fails when the only voter replays it', async () => {
    const faults = await faultsOf(1, { rules: { isDurable: false } }, failDeadlyCommitInReplay)
    expect(faults).toEqual(expect.arrayContaining(['deadlyCommit', 'flipOutcome']))
  })

  it('when the only database that is left differs', async () => {
    const preset = { bugs, rules: { isDurable: true }, settings: { snapshotTailBytes: 0 } }
    expect(await faultsOf(2, preset, loseSoundDatabase)).toContain('chooseLastState')
  })

  it('when a repair copies commits that only a failed database knows', async () => {
    const settings = { shortcuts: false, electionTimeout: [ASK_MS + 200, ASK_MS + 300] } as const
    const preset = { features: [], rules: { isDurable: true }, settings }
    expect(await faultsOf(2, preset, copyFailedDatabase, 4_000)).toContain('readAheadOfModel')
  })

  it('when a command waits until after the faults, and then fails on one server', async () => {
    const preset = { bugs, features: [] }
    expect(await faultsOf(3, preset, holdSplittingCommand)).toContain('lastingDifference')
  })
})

// No script reaches these cases yet, so a change of the simulator can lead their seeds elsewhere.
it.each([
  ['a saved failure succeeds in a new database, and fails in the next', 111_427_550],
  ['a server restarts while it copies a state that lacks its success', 101_080_841],
  ['the only server with a success accepts its loss', 500_000_073],
  ['a repair brings the only entry of a later term to a former leader', 101_080_833],
  ['a deploy takes a bug from a server that needed no repair', 188_899_208],
  ['a voter without a table stands between two whose tables differ', 500_002_685],
  ['a failed command succeeds in a replay that ends before its check', 500_001_963],
  ['other code runs the commands that a database has acknowledged and lost', 500_081],
  ['a database has lost a failed command, which succeeds with the next code', 700_218],
  ['a database has committed other effects before its start is refused', 6_384_035],
  ['a repair brings another state before a start has reached its digest', 79],
])('a cluster recovers when %s', (_, seed) => {
  const { nodes, seconds, simulate } = profiles.application
  expect(simulate({ seed, nodes, duration: 1_000 * seconds }).violations).toEqual([])
})

it.each([
  ['no database is lost while a corrupt disk has the only other copy', 216_434_713],
  ['a voter that lacks the latest fingerprint breaks a tie', 231_918_006],
])('%s', async (_, seed) => {
  const { nodes, seconds, simulate } = profiles.everything
  const { violations } = await simulate({ seed, nodes, duration: 1_000 * seconds })
  expect(violations).toEqual([])
})

it('no disk may break until a lost database is back', async () => {
  const preset: Preset = { ...CALM, features: ['strikes'], rules: { isDurable: true } }
  const mayBreak: boolean[] = []
  // The operator deletes a database in a third of the runs.
  for (let seed = 1; seed <= 30 && mayBreak.length === 0; seed++)
    await simulateScript({ seed, nodes: 3, duration: 2_000, faults: [] }, preset, (run) => {
      const { application, cluster, end } = run.stage
      const ask = () => void mayBreak.push(cluster.survives({ broken: 'b' }))
      const lose = application.loseDatabase.bind(application)
      application.loseDatabase = (id) => {
        lose(id)
        ask()
        cluster.clock.at(end, ask)
      }
      run.operator.restart('a')
    })
  expect(mayBreak).toEqual([false, true])
})
