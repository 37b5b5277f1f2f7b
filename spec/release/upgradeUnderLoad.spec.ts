import { randomUUID } from 'node:crypto'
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
import { frozen } from '../support/frozen.ts'

const source = fileURLToPath(new URL('busyReplica.ts', import.meta.url))

/** Writes the same program twice: bundled with a release, and on the built package. */
async function install(root: string, bundle: string): Promise<void> {
  copyFileSync(bundle, join(root, 'old.mjs'))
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

async function shop(kind: Settings['kind'], bundle: string, data = newDirectory()) {
  const root = newDirectory()
  await install(root, bundle)
  const discover = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const told = new Map<string, unknown[]>()
  const all = (what: string): unknown[] => told.get(what) ?? told.set(what, []).get(what)!

  function start(i: number, release: 'old' | 'new', holdLevel?: true) {
    // The names of orders must not repeat, also across fixtures.
    const [name, directory] = [`${release}${i}-${randomUUID().slice(0, 8)}`, join(data, String(i))]
    const place = { directory, discover, listen: discover[i]! }
    const settings: Settings = { kind, name, ...(holdLevel && { holdLevel }), ...place }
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
      ask(what: 'close' | 'list' | 'verify' | 'level') {
        const { length } = all(`${name} ${what}`)
        child.process.stdin!.write(`${what}\n`)
        return eventually(() => all(`${name} ${what}`)[length], `${name} to ${what}`)
      },
      async end(how: 'leave' | 'stop'): Promise<unknown> {
        child.process.stdin!.write(`${how}\n`)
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

/** The default of `fingerprintEntries`. */
const FINGERPRINT_ENTRIES = 1_024

/** Three stopped replicas of 0.7, with what they have told. */
const frozenShop = (kind: Settings['kind']) =>
  frozen('0.7', `replicas-${kind}`, async ({ directory, bundle }) => {
    const running = await shop(kind, await bundle(source), directory)
    const replicas = [0, 1, 2].map((i) => running.start(i, 'old'))
    await Promise.all(replicas.map((replica) => replica.takes(20)))
    await expectAllOrders(running, replicas)
    await Promise.all(replicas.map((replica) => replica.end('stop')))
    return running.all('taken')
  })

it.each([
  ['0.9', 'table'],
  ['0.9', 'SQLite'],
  ['0.7', 'table'],
  ['0.7', 'SQLite'],
] as const)(
  'replicas with jobs and a consumer that %s began go from 0.9 to this release and back under load, past two fingerprints at each step: %s',
  async (first, kind) => {
    const begun = first === '0.7' ? await frozenShop(kind) : undefined
    const running = await shop(kind, await released(source), begun?.directory)
    for (const what of ['taken', 'mailed', 'booked'])
      running.all(what).push(...(begun?.value ?? []))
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
    async function deploy(release: 'old' | 'new', holdLevel?: true): Promise<void> {
      for (const i of replicas.keys()) {
        expect(await replicas[i]!.end('leave')).toBe(0)
        replicas[i] = running.start(i, release, holdLevel)
        await expectEqualUnderLoad()
      }
    }
    await deploy('new', true)
    expect(await replicas[0]!.ask('level')).toBe(first === '0.7' ? 6 : 7)
    await deploy('old')
    await deploy('new')
    await eventually(async () => (await replicas[0]!.ask('level')) === LATEST_LEVEL, 'the seal')
    await expectEqualUnderLoad()
    await expectAllOrders(running, replicas)
  },
)
