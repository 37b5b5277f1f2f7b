// Writes, takes a snapshot and starts again, with the machine that it is given. Prints what it has seen, or its error.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { raft, type DurableMachine } from 'rxraft'
import { sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'

const [directory, kind] = process.argv.slice(2) as [string, string]
const database = join(directory, 'app.db')
const worker = 'data:text/javascript,export const apply = () => console.error("from the thread")'

function machineOf() {
  if (kind === 'worker') return sqlite<string, unknown>(database, new URL(worker))
  if (kind === 'sqlite') return sqlite<string, unknown>(database, { apply: () => 0 })
  return { initial: 0, apply: () => [0, 0] } as unknown as DurableMachine<string, unknown>
}

try {
  for (const start of [1, 2]) {
    const storage = file(directory, { segmentSize: 1 << 16 })
    const node = raft({
      id: 'a',
      machine: machineOf(),
      storage,
      log: false,
    })
    node.connect()
    await node.apply('x'.repeat(100_000))
    await node.promises.snapshot()
    if (start === 1 && kind !== 'worker') console.error('from the application')
    await node.stop()
  }
  const kibibytes = /VmPeak:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))![1]
  console.log(`ran within ${Math.ceil(Number(kibibytes) / 2 ** 20)} GiB`)
} catch (error) {
  console.log(String(error))
}
