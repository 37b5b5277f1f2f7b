// Runs in a heap of 40 MiB, and prints the outcome of each case. The commands of a case take more than that together.
import { join } from 'node:path'
import { isMainThread, workerData } from 'node:worker_threads'
import {
  count,
  filter,
  firstValueFrom,
  lastValueFrom,
  Subscription,
  take,
  type Observable,
} from 'rxjs'
import { defineMachine, msgpack, raft, type RaftError } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { sqlite } from 'rxraft/machine/sqlite'
import { commitsFrom } from 'rxraft/operators'
import { memory } from 'rxraft/storage/memory'
import { ALLOW_ALL } from '../../support/allowAll.ts'

const [directory, port, only] = (isMainThread ? process.argv.slice(2) : workerData) as string[]
const MANY = 12

interface Rows {
  readonly rows: readonly object[]
}

/** Each row takes 11 bytes in the log, and 5 kB once decoded. */
const rowsOf = (length: number): object[] => Array<object>(length).fill({ 200: 7, 404: 1 })
const large = { type: 'add', rows: rowsOf(700) } as const
const tooLarge = { type: 'add', rows: rowsOf(52_000) } as const

/** Copies its input, as the schemas of libraries do. */
const copy = (input: unknown) => ({
  value: { rows: msgpack<object[]>().decode(msgpack().encode((input as Rows).rows)) },
})
const schemaOf = (validate: (input: unknown) => { value: Rows } | Promise<{ value: Rows }>) => ({
  '~standard': {
    version: 1 as const,
    vendor: 'spec',
    validate,
    types: undefined as { input: Rows; output: Rows } | undefined,
  },
})
const add = (n: number, { rows }: Rows) => [n + rows.length, rows.length] as const
const machine = defineMachine({
  initial: 0,
  commands: {
    add,
    checked: { schema: schemaOf(copy), apply: add },
    slow: { schema: schemaOf((input) => Promise.resolve(copy(input))), apply: add },
  },
  queries: { total: (n: number, _: Partial<Rows>) => n },
})

const storage = memory()
const options = { id: 'a', machine, storage, log: false, proposeTimeout: 120_000 } as const
const node = raft(options)
const running = node.connect()
const listen = `127.0.0.1:${port}`
serveClients(node, { allow: ALLOW_ALL, cluster: 'spec', listen }).subscribe()
const client = connect({ servers: [listen], cluster: 'spec', machine, timeout: 120_000 })
await node.ready()

const times = <T>(call: () => Promise<T>) => Promise.all(Array.from({ length: MANY }, call))
const sum = (numbers: readonly unknown[]) => numbers.reduce((a: number, b) => a + Number(b), 0)
const isWhole = ({ command }: { command?: unknown }) => (command as Rows).rows.length === 700
const whole = (commits$: Observable<{ type?: string; command?: unknown }>) =>
  lastValueFrom(commits$.pipe(take(MANY), filter(isWhole), count()))

const cases: Record<string, () => Promise<unknown>> = {
  apply: () => node.apply(tooLarge),
  propose: () => node.promises.propose(tooLarge),
  submit: () => new Promise((applied, failed) => node.submit(tooLarge, { applied, failed })),
  'a schema': () => node.apply({ ...tooLarge, type: 'checked' }),
  'a client': () => client.apply(tooLarge),
  'a question': () => client.read({ type: 'total', rows: large.rows }),
  'many callers': async () =>
    (await Promise.all([whole(node.commits$), times(() => node.apply(large))]))[0],
  history: () => Promise.resolve(node.history(1).filter(isWhole).length),
  commitsFrom: () => whole(commitsFrom(node, 1)),
  follow: () => whole(node.follow({ after: 0 })),
  "a client's commits": () => whole(client.commits(1)),
  'a consumer': async () => {
    const seen: boolean[] = []
    const reading = new Subscription()
    await new Promise<void>((resolve, error) => {
      const handle = (commit: object) => void (seen.push(isWhole(commit)) === MANY && resolve())
      reading.add(node.consume('reader', handle, { after: 0 }).subscribe({ error }))
    })
    // It would decode the entry of a larger server while the next case fills the heap.
    reading.unsubscribe()
    return sum(seen)
  },
  'idle consumers': async () => {
    const after = node.history(1).at(-1)!.index - 1
    const all = new Subscription()
    let seen = 0
    for (let i = 0; i < MANY; i++) {
      await new Promise((next, error) => {
        const handle = (commit: object) => void (seen += Number(isWhole(commit)))
        all.add(node.consume(`idle-${i}`, handle, { after }).subscribe({ next, error }))
      })
    }
    all.unsubscribe()
    return seen
  },
  'many calls of a client': async () => sum(await times(() => client.apply(large))) / 700,
  'a slow schema': () => times(() => node.apply({ ...large, type: 'slow' })),
  'an entry of a larger server': () => {
    const command = { type: 'add', rows: rowsOf(1_500) } as const
    const encoded = msgpack().encode(command)
    return new Promise((applied, failed) => node.submit(command, { applied, failed }, { encoded }))
  },
  'the largest command': async () => {
    // Alone, this case has a heap of 128 MiB.
    const rows = Array.from({ length: only === undefined ? 80_000 : 420_000 }, () => ({}))
    const [own] = await Promise.all([
      node.apply({ type: 'add', rows }),
      firstValueFrom(node.commits$).then(Boolean),
    ])
    return (
      own +
      (await node.apply({ type: 'checked', rows })) +
      (await client.apply({ type: 'add', rows }))
    )
  },
  'a replay': async () => {
    const before = await node.read({ type: 'total' })
    running.unsubscribe()
    const again = raft(options)
    again.connect()
    await again.ready()
    return (await again.read({ type: 'total' })) === before
  },
  'a database': async () => {
    const database = raft({
      ...options,
      storage: memory(),
      machine: sqlite(join(directory!, 'rows.db'), {
        migrations: [],
        apply: (_, { rows }: Rows) => rows.length,
      }),
    })
    database.connect()
    await firstValueFrom(database.leader$.pipe(filter(Boolean)))
    // Cheap commands make the calls of `apply` long.
    await Promise.all(Array.from({ length: 2_000 }, () => database.apply({ rows: [] })))
    return (await Promise.all([whole(database.commits$), times(() => database.apply(large))]))[0]
  },
}

const refusal = (error: RaftError & { limit?: number }) =>
  error.code === 'command-too-large' && error.message.includes('--max-old-space-size')
    ? `refused above ${error.limit! / 2 ** 20} MiB`
    : (error.code ?? String(error))

for (const [name, run] of Object.entries(cases)) {
  if (only === undefined || name === only)
    console.log(`${name}: ${String(await run().catch(refusal))}`)
}
console.log('end')
