/** Inserts through `node.apply`: into SQLite with the driver that the mode names, into SQLite in a worker thread, or counted by a reducer. */
import { join } from 'node:path'
import { firstValueFrom, lastValueFrom, retry } from 'rxjs'
import { msgpack, raft, type MembershipChange, type RaftNode } from 'rxraft'
import { sqlite, type DriverName, type SqliteOptions } from 'rxraft/machine/sqlite'
import { drive, fail, type Submit } from '../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'
import { sum } from '../machine.ts'
import { optionsOf } from '../node.ts'

type Command = string | number

const MODULE = new URL('./database/inserts.js', import.meta.url)
const inserts = (await import(MODULE.href)) as SqliteOptions<Command, number, null, number>
const TEXT = 'x'.repeat(100)

function create(config: WorkerConfig): RaftNode<Command, number, null, number> {
  const options = { ...optionsOf(config, sum), codec: msgpack<Command>() }
  if (config.mode === 'reducer') {
    return raft({
      ...options,
      machine: { initial: 0, apply: (rows: number) => [rows + 1, 1] as const },
    })
  }
  const path = join(config.directory, config.id, 'items.db')
  // With a short tail, a new server needs the database.
  const tail = config.mode === 'large' && { snapshotTailBytes: 64 * 1024 }
  const here = config.mode === 'large' ? inserts : { ...inserts, driver: config.mode as DriverName }
  return raft({
    ...options,
    ...tail,
    machine: sqlite(path, config.mode === 'worker' ? MODULE : here),
  })
}

async function start(config: WorkerConfig): Promise<RunningSubject> {
  const began = performance.now()
  const node = create(config)
  node.status$.subscribe({ error: fail })
  node.connect()
  if (!config.joins) await node.ready()
  let restores = 0
  node.restored$.subscribe(() => restores++)
  const submit: Submit = (_, observer) => void node.apply(TEXT).then(() => observer.applied(), fail)
  return {
    leads: !config.joins && (await firstValueFrom(node.leader$))?.id === node.id,
    drive: (load, meter) => drive(submit, load, meter),
    actions: {
      addMegabyte: () => node.apply(1000),
      snapshot: () => firstValueFrom(node.snapshot()),
      change: (change) => lastValueFrom(node.change(change as MembershipChange)),
      restores: () => restores,
      // Seconds from `raft()` to the result of a linearizable query.
      answer: async () => {
        await firstValueFrom(node.query(null).pipe(retry({ delay: 10 })))
        return (performance.now() - began) / 1000
      },
    },
  }
}

runWorker(start)
