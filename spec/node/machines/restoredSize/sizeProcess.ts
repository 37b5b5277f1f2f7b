// Fills states and takes their snapshots, or only starts from those. Prints the memory that each state keeps alive.
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { firstValueFrom } from 'rxjs'
import { raft, type Machine } from 'rxraft'
import { file } from 'rxraft/storage/file'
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
  const options = { id: 'a', machine, storage: file(folder), snapshotTailBytes: 0 }
  const node = raft({ ...options, log: false, proposeTimeout: 120_000 })
  node.connect()
  await node.ready()
  if (task === 'fill') {
    const write = shape.writer(node)
    for (let i = 0; i < shape.count * Number(scale); i += STEP) await write(i)
    await firstValueFrom(node.snapshot())
  }
  held.push(shape.isInNode === true ? node : await firstValueFrom(node.state$))
  await node.stop()
}

async function liveBytes({ isInNode = false }: Shape): Promise<number> {
  // Another thread frees the buffers of one collection, and the next one waits for it.
  for (let i = 0; i < 2; i++) {
    await setImmediate()
    gc!()
  }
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
