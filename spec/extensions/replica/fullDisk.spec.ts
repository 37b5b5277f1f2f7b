import { expect, it } from 'vitest'
import type { Saved } from '../../../extensions/replica/rules/profile.ts'
import { Fleet, formed, isReady, type Host } from '../../../tools/sim/replicas/fleet.ts'

const spaceCodes = ({ notices }: Host): string[] =>
  notices.map(({ code }) => code).filter((code) => code.includes('space'))

it.each<[string, (saved: Saved) => boolean]>([
  ['its id', () => true],
  ['that it knows a cluster', (saved) => saved.knowsCluster],
  ['that it has joined', (saved) => !saved.isNewcomer],
])('a newcomer waits for space to save %s', async (_, refuses) => {
  const fleet = new Fleet(1)
  await formed(fleet)
  const host = fleet.start(Object.assign(fleet.create(), { refuses }))
  await fleet.run(5_000)
  expect([isReady(host), spaceCodes(host)]).toEqual([false, ['no-space']])
  host.refuses = undefined
  await fleet.whole()
  await fleet.verify()
  expect(spaceCodes(host)).toEqual(['no-space', 'space-again'])
})

it('no cluster begins with a reservation that is not on disk', async () => {
  const fleet = new Fleet(1)
  const host = fleet.add(3)[2]!
  host.refuses = (saved) => saved.reservation !== undefined
  await fleet.run(10_000)
  expect(fleet.clusters.size).toBe(0)
  host.refuses = undefined
  await fleet.whole()
  await fleet.verify()
})
