import { join } from 'node:path'
import { onTestFailed, onTestFinished } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { Caller } from '../../../tools/rig/calls.ts'
import { startNode, type Child } from '../../../tools/rig/child.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { Processes } from '../../../tools/rig/processes.ts'
import { newDirectory } from '../../extensions/replica/support.ts'
import type { Kind, Replica, Settings } from './replica.ts'

export type Running = Child & Pick<Caller<Replica>, 'call'>

/** A replay in a heap that is nearly full takes long. */
export const whenReady = (replica: Running) =>
  eventually(() => replica.call('isReady'), 'a ready replica', { within: 900_000 })

/** Replicas in processes of their own, with heaps of these MiB, and each in a pretended `container`. */
export async function replicas(heaps: readonly number[], inThread = false, container?: number) {
  const root = newDirectory()
  const program = compile('spec/e2e/fullHeap/replica.ts', { rxraft: 'sources' })
  const discover = (await freePorts(heaps.length)).map((port) => `127.0.0.1:${port}`)
  const processes = new Processes<Running>()
  onTestFailed(() => console.error(processes.report()))
  onTestFinished(() => processes.killAll())
  function start(i: number, disk = String(i)): Running {
    const settings: Settings = {
      directory: join(root, disk),
      discover,
      listen: discover[i]!,
      inThread,
      container,
    }
    // V8 sizes its young generation by the container, and cannot see a pretended one.
    const young = container === undefined ? [] : [`--max-semi-space-size=${container / 128}`]
    const args = [`--max-old-space-size=${heaps[i]}`, ...young, program, JSON.stringify(settings)]
    const child = startNode(args, { stdio: ['ignore', 'pipe', 'pipe', 'ipc'] })
    const caller = new Caller<Replica>(child.process)
    return processes.add(String(i), Object.assign(child, { call: caller.call.bind(caller) }))
  }
  async function startAll(): Promise<Running[]> {
    const all = heaps.map((_, i) => start(i))
    await Promise.all(all.map(whenReady))
    return all
  }
  return { start, startAll, processes }
}

/** Adds in portions, because a call has a time limit, and writes are slow just before the refusals. */
export async function fill(replica: Running, kind: Kind) {
  for (let [from, added] = [0, 0]; ;) {
    const portion = await replica.call('add', kind, from, 8)
    ;[from, added] = [portion.next, added + portion.added]
    if (portion.refusal !== undefined) return { ...portion, added, refusal: portion.refusal }
  }
}
