import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { expect, it } from 'vitest'
import { LATEST_LEVEL } from '../../lib/protocol/additions/levels/levels.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { SHOW_ERRORS, startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'
import type { Settings } from './busyReplica.ts'
import { released } from '../../tools/rig/released.ts'

const PROGRAMS = {
  '620b42d': 'busyReplicaOf03.ts',
  '0.4': 'busyReplicaOf04.ts',
  '0.6': 'busyReplicaOf04.ts',
  '0.7': 'busyReplicaOf04.ts',
  '0.8': 'busyReplicaOf04.ts',
}
type Release = keyof typeof PROGRAMS

/** Writes the same program twice: bundled with a release, and on the built package. */
async function install(root: string, from: Release): Promise<void> {
  const source = fileURLToPath(new URL(PROGRAMS[from], import.meta.url))
  copyFileSync(await released(source, from), join(root, 'old.mjs'))
  await build({
    entryPoints: [source],
    outfile: join(root, 'new.mjs'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    external: ['rxraft'],
  })
  mkdirSync(join(root, 'node_modules'))
  symlinkSync(resolve('.'), join(root, 'node_modules/rxraft'), 'junction')
  symlinkSync(resolve('node_modules/libsql'), join(root, 'node_modules/libsql'), 'junction')
}

async function shop(kind: Settings['kind'], from: Release) {
  const root = newDirectory()
  await install(root, from)
  const discover = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const told = new Map<string, unknown[]>()
  const all = (what: string): unknown[] => told.get(what) ?? told.set(what, []).get(what)!

  function start(i: number, release: 'old' | 'new') {
    const [name, directory] = [`${release}${i}`, join(root, String(i))]
    const place = { directory, discover, listen: discover[i]! }
    const settings: Settings = { kind, name, level: LATEST_LEVEL, ...place }
    const program = [join(root, `${release}.mjs`), JSON.stringify(settings)]
    const child = forTest(startNode(program, SHOW_ERRORS))
    createInterface(child.process.stdout!).on('line', (line) => {
      const [what, value] = JSON.parse(line) as [string, unknown]
      for (const key of [what, `${name} ${what}`]) all(key).push(value)
    })
    return {
      /** Resolves once this replica has taken so many more orders. */
      takes(count: number) {
        const goal = all(`${name} taken`).length + count
        return eventually(() => all(`${name} taken`).length >= goal, `orders on ${name}`)
      },
      ask(what: 'close' | 'list' | 'verify' | 'seal') {
        const { length } = all(`${name} ${what}`)
        child.process.stdin!.write(`${what}\n`)
        return eventually(() => all(`${name} ${what}`)[length], `${name} to ${what}`)
      },
      async leave(): Promise<unknown> {
        child.process.stdin!.write('leave\n')
        return (await child.exited).code
      },
    }
  }
  return { start, all }
}

type Shop = Awaited<ReturnType<typeof shop>>
type Replica = ReturnType<Shop['start']>

/** Ends the load. Each acknowledged order is then in every state once, and has had its job and its consumer. */
async function expectAllOrders({ all }: Shop, replicas: readonly Replica[]): Promise<void> {
  await Promise.all(replicas.map((replica) => replica.ask('close')))

  expect(all('failed')).toEqual([])
  const lists = await Promise.all(replicas.map((replica) => replica.ask('list')))
  const orders = lists[0] as string[]
  expect(lists).toEqual([orders, orders, orders])
  expect(orders.toSorted()).toEqual(all('taken').toSorted())
  expect(await replicas[0]!.ask('verify')).toMatchObject({ isEqual: true })

  const hasAll = (what: string) => {
    const handled = new Set(all(what))
    return orders.every((order) => handled.has(order))
  }
  await eventually(() => hasAll('mailed'), 'a job for each order')
  await eventually(() => hasAll('booked'), 'the consumer to get each order')
  expect(all('mailed')).toHaveLength(orders.length)
}

it.each(['reducer', 'SQLite'] as const)(
  'replicas of 620b42d with jobs and a consumer upgrade one at a time, under load: %s',
  async (kind) => {
    const running = await shop(kind, '620b42d')
    const replicas = [0, 1, 2].map((i) => running.start(i, 'old'))
    const eachTakesOrders = () => Promise.all(replicas.map((replica) => replica.takes(40)))
    await eachTakesOrders()
    for (const i of replicas.keys()) {
      expect(await replicas[i]!.leave()).toBe(0)
      replicas[i] = running.start(i, 'new')
      await eachTakesOrders()
    }
    await expectAllOrders(running, replicas)
  },
)

/** The default of `fingerprintEntries`. */
const FINGERPRINT_ENTRIES = 1_024

it.each([
  ['0.4', 'table'],
  ['0.4', 'SQLite'],
  ['0.6', 'table'],
  ['0.6', 'SQLite'],
  ['0.7', 'table'],
  ['0.7', 'SQLite'],
  ['0.8', 'table'],
  ['0.8', 'SQLite'],
] as const)(
  'replicas of %s with jobs and a consumer upgrade under load, past two fingerprints at each step: %s',
  async (release, kind) => {
    const running = await shop(kind, release)
    const replicas = [0, 1, 2].map((i) => running.start(i, 'old'))
    const consumed = () => (running.all('index').at(-1) as number | undefined) ?? 0
    async function expectEqualUnderLoad(): Promise<void> {
      await Promise.all(replicas.map((replica) => replica.takes(40)))
      const goal = consumed() + 2 * FINGERPRINT_ENTRIES
      while (consumed() < goal) await Promise.all(replicas.map((replica) => replica.takes(10)))
      for (const replica of replicas)
        expect(await replica.ask('verify')).toMatchObject({ isEqual: true })
    }
    await expectEqualUnderLoad()
    for (const i of replicas.keys()) {
      expect(await replicas[i]!.leave()).toBe(0)
      replicas[i] = running.start(i, 'new')
      await expectEqualUnderLoad()
    }
    await replicas[0]!.ask('seal')
    await expectEqualUnderLoad()
    await expectAllOrders(running, replicas)
  },
)
