import { noop } from 'rxjs'
import { expect, it } from 'vitest'
import { ApplicationRun } from '../../../tools/simulator/application/applicationRun.ts'
import { presets } from '../../../tools/simulator/application/presets.ts'
import { expectStableLeader } from '../../../tools/simulator/recoveryPhase.ts'

/** A quiet cluster whose leader begins a transfer after 3 s. Each call gives the same run. */
function withTransfer() {
  const options = { seed: 1, nodes: 3, duration: 0 }
  const { stage } = new ApplicationRun(
    { ...presets.application, features: [] },
    options,
  ).addCluster(0)
  stage.cluster.startInitialMembers()
  stage.cluster.clock.at(3_000, () => stage.leader!.node.transfer().subscribe({ error: noop }))
  return stage
}

it('a run does not end within an election that begins in its last millisecond', () => {
  const rehearsal = withTransfer()
  let electedAt = 0
  rehearsal.step$.subscribe(({ step, before }) => {
    if (step.state.role.type === 'leader' && before?.role.type !== 'leader')
      electedAt = rehearsal.now
  })
  rehearsal.cluster.clock.runUntil(3_500)
  expect(electedAt).toBeGreaterThan(3_000)

  const stage = withTransfer()
  stage.cluster.clock.runUntil(electedAt - 1_000.001)
  expect(expectStableLeader(stage)).toEqual([])
  expect(stage.now).toBeGreaterThan(electedAt)
})
