// Fills states and takes their snapshots, or gets those by a start, from a backup or from a leader. Prints the memory that each state keeps alive.
import { createReadStream } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { raft, restoreCluster, type Machine } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { network } from 'rxraft/transport/memory'
import { SHAPES, STEP, type Shape } from './shapes.ts'

const [directory, task, scale, ...names] = process.argv.slice(2) as [
  string,
  string,
  string,
  ...string[],
]
const held: unknown[] = []

async function hold(shape: Shape, folder: string): Promise<void> {
  const machine = shape.machine as Machine<unknown, unknown, unknown, unknown, unknown>
  const net = network()
  const start = (id: string, place: string, members = [id]) => {
    const options = { id, members, machine, storage: file(place), transport: net.join(id) }
    const node = raft({ ...options, snapshotTailBytes: 0, log: false, proposeTimeout: 120_000 })
    node.connect()
    return node
  }
  const [backup, copy] = [`${folder}.backup`, `${folder}.${task}`]
  // A restored leader has no log, so it sends its snapshot.
  const isCopy = task === 'restore' || task === 'install'
  if (isCopy) await restoreCluster(file(copy), { backup: createReadStream(backup) })
  const first = start('a', isCopy ? copy : folder)
  await first.ready()
  if (task === 'fill') {
    const write = shape.writer(first)
    for (let i = 0; i < shape.count * Number(scale); i += STEP) await write(i)
    await firstValueFrom(first.snapshot())
    await writeFile(backup, first.backup())
  }
  const node = task === 'install' ? start('b', `${copy}.b`, []) : first
  if (node !== first) {
    const installed = firstValueFrom(node.restored$)
    await Promise.all([installed, lastValueFrom(first.change({ learners: ['b'] })), node.ready()])
  }
  held.push(shape.isInNode === true ? node : await firstValueFrom(node.state$))
  await Promise.all([node.stop(), first.stop()])
}

/** One reading can include garbage that waits for a later collection, so the lowest of several counts. */
async function liveBytes(shape: Shape): Promise<number> {
  const readings: number[] = []
  for (let i = 0; i < 6; i++) {
    await setImmediate()
    gc!()
    readings.push(usedBytes(shape))
  }
  return Math.min(...readings)
}

function usedBytes({ isInNode = false }: Shape): number {
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  // The buffers of a node are those of its log.
  return isInNode ? heapUsed : heapUsed + arrayBuffers
}

for (const name of names) {
  const shape = SHAPES[name]!
  await hold(shape, join(directory, name))
  const withState = await liveBytes(shape)
  held.length = 0
  console.log(withState - (await liveBytes(shape)))
}
process.exit()
