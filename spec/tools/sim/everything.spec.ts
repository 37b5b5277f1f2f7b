import { noop } from 'rxjs'
import { expect, it } from 'vitest'
import { presets, type Preset } from '../../../extensions/testing/simulation/application/presets.ts'
import { simulateEverything, simulateScript } from '../../../tools/sim/everything.ts'

it('a run with everything on keeps all promises, through deploys and a restore', async () => {
  const { violations, faults } = await simulateEverything({ seed: 1, nodes: 3, duration: 4_000 })
  expect(violations).toEqual([])
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['restart', 'deploy', 'restore']))
})

it('a cluster recovers when a repair copies commits that only a failed database knows', async () => {
  const { violations, faults } = await simulateEverything({
    seed: 1_600_143,
    nodes: 3,
    duration: 3_000,
  })
  expect(violations).toEqual([])
  expect(faults).toHaveProperty('repair')
})

const NEVER_MS = 1e9

/** No random crashes or snapshots get in the way of a script. */
const CALM: Preset = {
  ...presets.everything,
  features: ['promises', 'subscribers', 'consumers'],
  faults: { kinds: ['duplicate'], early: 0 },
  snapshotEntries: [10_000, 10_000],
  pauses: { restart: NEVER_MS, snapshot: NEVER_MS },
}

it('a cluster recovers when a deadly commit fails when the only voter replays it', async () => {
  const { violations, faults } = await simulateScript(
    { seed: 3, nodes: 1, duration: 3_000 },
    { ...CALM, rules: { isDurable: false } },
    ({ stage: { started$, application }, consumers }) => {
      const { poison } = consumers!
      poison.arm()
      started$.subscribe(({ id }) => {
        if (poison.index === undefined || application.struck.size > 0) return
        application.strikesFrom = poison.index
        application.strikes.set(id, 'flipOutcome')
      })
    },
  )
  expect(violations).toEqual([])
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['deadlyCommit', 'flipOutcome']))
})

it('a cluster recovers when the only database that is left differs', async () => {
  const { violations, faults } = await simulateScript(
    { seed: 3, nodes: 2, duration: 3_000 },
    { ...CALM, rules: { isDurable: true } },
    ({ stage, states }) => {
      const { application, cluster } = stage
      application.strikes.set('a', 'garbleCommand')
      // Without a snapshot, the log would build the lost database anew.
      stage.repeat(200, () => {
        stage.atAny(({ node }) => node.snapshot().subscribe({ error: noop }))
        stage.atAny(({ node }) => node.verify().subscribe({ error: noop }))
      })
      cluster.clock.at(stage.end - 1, () => {
        const server = cluster.server('b')!
        server.crash(1)
        application.loseDatabase('b')
        states.outcomes.forget('b')
        server.start()
      })
    },
  )
  expect(violations).toEqual([])
  expect(faults).toHaveProperty('chooseLastState')
})
