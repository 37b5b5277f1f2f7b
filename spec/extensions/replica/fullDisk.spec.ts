import { expect, it } from 'vitest'
import type { Saved } from '../../../extensions/replica/rules/profile.ts'
import { Fleet, formed, isReady, waitingOf, type Host } from '../../../tools/sim/replicas/fleet.ts'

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

const LONE = { isSameHost: true, bootstrap: 1 }

it('a lone process of sameHost starts again without space for a new record', async () => {
  const fleet = new Fleet(1)
  const host = fleet.start(fleet.create(), LONE)
  await fleet.whole(undefined, 1)
  fleet.kill(host)
  fleet.move(host)
  host.refuses = (saved) => saved !== host.saved
  fleet.start(host, LONE)
  await fleet.run(5_000)
  expect([isReady(host), spaceCodes(host)]).toEqual([true, []])
})

it('a process of sameHost that cannot save its votes points to the disk', async () => {
  const fleet = new Fleet(1)
  const host = fleet.create()
  host.refuses = ({ votes }) => votes !== undefined
  fleet.start(host, LONE)
  await fleet.run(10_000)
  expect(waitingOf(host)?.remedy).toContain('check the disk')
})
