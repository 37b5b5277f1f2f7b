import { firstValueFrom } from 'rxjs'
import { combine, type Machine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { record } from './world.ts'

type Release = Machine<unknown, unknown, unknown, unknown, unknown>

/** Keeps every command that it gets. */
const app = {
  initial: [] as unknown[],
  apply: (seen: unknown[], command: unknown) => [[...seen, command], { changes: 1 }] as const,
  query: (seen: unknown[]) => seen,
}
const next = combine({ app, ...coordination }, { main: 'app', since: { coordination: 1 } })

function deployed(first: Release = app) {
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
  onTestFinished(servers.stop)
  const start = (id: string, machine: Release) =>
    servers.restart(id, {
      members: [...'abc'],
      machine,
      autoUpgrade: true,
      random: () => 'abc'.indexOf(id) / 3,
    })
  for (const id of 'abc') start(id, first)
  return {
    ...servers,
    start,
    seen: () => servers.settle(firstValueFrom(servers.node('a').query(null))),
  }
}

it('workers and producers wait for the version that brings coordination, and keep their order', async () => {
  const { start, pass, settle, seen } = deployed()
  pass(1000)
  const node = start('c', next)
  const mails = coordinate(node, { timeout: 20_000 }).queue('mails')
  const attempts = record(mails.work(({ value }) => value))
  const added = []
  for (const value of [1, 2, 3]) {
    added.push(mails.add(value))
    pass(2100)
  }
  await settle(node.apply('own'))
  await expect(settle(coordinate(node, { timeout: 500 }).queue('mails').add(0))).rejects.toThrow(
    'before version 1',
  )
  pass(5000)
  for (const id of 'ab') start(id, next)
  expect(await settle(Promise.all(added))).toEqual([1, 2, 3])
  pass(500)
  expect(attempts).toMatchObject({
    error: undefined,
    values: [1, 2, 3].map((result) => ({ result })),
  })
  expect(await seen()).toEqual(['own'])
})

it('no call gives the main part a command of a later part', async () => {
  const { start, pass, settle, seen } = deployed()
  pass(1000)
  const node = start('c', next)
  const command = ['coordination', { type: 'unschedule', name: 'x' }]
  const calls = await settle(
    Promise.allSettled([
      node.apply(command),
      firstValueFrom(node.propose(command)),
      new Promise((applied, failed) => node.submit(command, { applied, failed })),
    ]),
  )
  const reason = { code: 'command-failed', retryable: true, outcome: 'none' }
  expect(calls).toMatchObject([{ reason }, { reason }, { reason }])
  expect(await seen()).toEqual([])
})

it('a server that does not know its version yet keeps the order of all parts', async () => {
  const { node, settle } = deployed(next)
  const commits = record(node('c').commits$)
  const commands = ['first', ['coordination', { type: 'unschedule', name: 'x' }], 'last']
  await settle(Promise.all(commands.map((command) => node('c').apply(command))))
  expect(commits.values.map(({ command }) => command)).toEqual(commands)
})

it('callers that wait for the version hold up no stop', async () => {
  const { start, pass, settle, clock } = deployed()
  pass(1000)
  const node = start('c', next)
  const shop = coordinate(node)
  record(shop.queue('mails').work(() => null))
  record(shop.leader('indexer').run(() => null))
  record(shop.schedule('report', '* * * * *').run(() => null))
  pass(1000)
  const begun = clock.now()
  await settle(node.stop())
  expect(clock.now() - begun).toBeLessThan(1000)
})
