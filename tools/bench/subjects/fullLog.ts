/** A single server whose log no snapshot compacts. */
import { firstValueFrom, lastValueFrom, retry } from 'rxjs'
import { bytes, raft, type RaftNode } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { join } from 'node:path'
import { commands } from '../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'
import { sum } from '../machine.ts'
import { leads } from '../node.ts'

const BATCH_SIZE = 10_000

const open = ({ id, directory }: WorkerConfig): RaftNode<Uint8Array, number> => {
  const storage = file(join(directory, id))
  const endless = { snapshotEntries: 2 ** 40, snapshotBytes: 2 ** 40 }
  return raft({ id, machine: sum, codec: bytes, storage, strict: false, ...endless })
}

function start(config: WorkerConfig): Promise<RunningSubject> {
  return Promise.resolve({
    leads: true,
    actions: {
      fill: (entries) => fill(open(config), entries as number),
      ready: (entries) => ready(open(config), entries as number),
    },
  })
}

async function fill(node: RaftNode<Uint8Array, number>, entries: number): Promise<void> {
  const running = node.connect()
  await leads(node)
  await lastValueFrom(node.propose(commands(1)[0]!))
  const round = commands(BATCH_SIZE)
  for (let done = 0; done < entries; done += BATCH_SIZE) {
    await new Promise<void>((settled, failed) => {
      let left = BATCH_SIZE
      const applied = (): void => {
        if (--left === 0) settled()
      }
      for (const command of round) node.submit(command, { applied, failed })
    })
  }
  running.unsubscribe()
}

/** Returns the seconds from opening the log until a new command is applied after all others. */
async function ready(node: RaftNode<Uint8Array, number>, entries: number): Promise<number> {
  const began = performance.now()
  const running = node.connect()
  await leads(node)
  // At first the whole log waits to be committed. That exceeds the limit for new proposals, so retry.
  await lastValueFrom(node.propose(commands(1)[0]!).pipe(retry({ delay: 1 })))
  const seconds = (performance.now() - began) / 1000
  const { appliedIndex } = await firstValueFrom(node.status$)
  running.unsubscribe()
  if (appliedIndex > entries) return seconds
  throw new Error(`the log had only ${appliedIndex} entries, expected ${entries}`)
}

runWorker(start)
