/** One process of the SQLite nemesis. Its parent calls it. */
import { join } from 'node:path'
import { filter, firstValueFrom } from 'rxjs'
import { CommandFailed, raft, type RequestId } from 'rxraft'
import { sqlite, type SqliteOptions, type SqlRow } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import { answerCalls } from '../../rig/calls.ts'

export interface Command {
  readonly name: string
  readonly bytes: number
  readonly fails: boolean
}

const [id, directory, addresses] = process.argv.slice(2) as [string, string, string]
const peers = JSON.parse(addresses) as Record<string, string>
const url = new URL('./ledger.js', import.meta.url)
const ledger = (await import(url.href)) as SqliteOptions<Command, number, string, SqlRow[]>

const node = raft({
  id,
  members: Object.keys(peers),
  machine: sqlite(join(directory, `${id}.db`), id === 'b' ? url : ledger),
  storage: file(join(directory, id)),
  transport: tcp({ id, cluster: 'nemesis', listen: peers[id]!, peers }),
  forward: true,
  // With a short log, a server that was down needs a copy of the database.
  snapshotEntries: 200,
  snapshotTailBytes: 4096,
  fingerprintEntries: 64,
  proposeTimeout: 1000,
  log: false,
})
node.status$.subscribe({
  next: ({ difference }) => {
    if (difference) throw new Error(`this server differs: ${JSON.stringify(difference)}`)
  },
  error: (error: unknown) => {
    console.error(error)
    process.exit(1)
  },
})
node.restored$.subscribe(() => process.send!({ event: 'restored' }))
node.leader$
  .pipe(filter((leader) => leader?.id === id))
  .subscribe(() => process.send!({ event: 'elected' }))
node.connect()
void node.ready().then(() => process.send!({ event: 'ready' }))

const functions = {
  session: () => firstValueFrom(node.session()),
  query: (sql: string) => firstValueFrom(node.query(sql)),
  /** Resolves with the id of the row, or 0 for a command that failed. */
  propose: (command: Command, request: RequestId) =>
    firstValueFrom(
      node.propose(command, { request }).pipe(filter((step) => step.type === 'applied')),
    ).then(
      ({ result }) => result,
      (error: unknown) => {
        if (error instanceof CommandFailed) return 0
        throw error
      },
    ),
}

export type Functions = typeof functions

answerCalls(functions)
process.on('disconnect', () => process.exit())
