import { blocksOf, savedAs, type Block } from './blocks.ts'

/**
 * Declares what short examples of the guides use: a running node, a client, and the names of RxJS. It is a
 * text, so that the rest of the project does not see these names.
 */
export const CONTEXT = `
import type * as rxjs from 'rxjs'
import type { Machine, NodeOf } from 'rxraft'
import type { Client, connect as connectTo } from 'rxraft/client'
import type { Coordinator } from 'rxraft/coordination'

declare global {
  const node: NodeOf<Machine<unknown, unknown, unknown, unknown, unknown>>
  /** Another server. */
  const other: typeof node
  const running: ReturnType<typeof node.connect>
  const client: Client<unknown, unknown, unknown, unknown>
  const coordinator: Coordinator
  const command: unknown
  const question: unknown
  const connect: typeof connectTo
  const [ca, cert, key]: [string, string, string]

  const machine: typeof import('./machine.ts').machine

  type Taken = Map<string, string>
  const seats: {
    readonly initial: Taken
    apply(taken: Taken, command: { seat: string; name: string }): readonly [Taken, string]
  }

  const { catchError, concat, EMPTY, filter, firstValueFrom, lastValueFrom, retry, throwIfEmpty, timeout }: typeof rxjs
}
`

const README_HELLO = blocksOf('README.md').find(({ language }) => language === 'ts')!.code

const README_MACHINE = /^const machine = [^]*?^}\)$/m.exec(README_HELLO)![0]

const TUTORIAL_MACHINE = blocksOf('docs/guide/getting-started.md').find(
  (block) => savedAs(block) === 'machine.ts',
)!.code

const WORKER_MODULE = blocksOf('docs/guide/sqlite.md').find(({ marks }) =>
  marks.includes('notes.mjs'),
)!.code

const TABLES_MACHINE = /^import { Table }[^]*?^}\)$/m.exec(
  blocksOf('docs/guide/tables.md')[0]!.code,
)![0]

const withMachine = (code: string): string =>
  `import { defineMachine } from 'rxraft'\n${README_MACHINE}\n${code}`

const withReplica = (code: string): string => `import { replica } from 'rxraft/replica'
const node = await replica({ machine, directory: 'data', pureQueries: true })
await node.ready()
${code}
await node.leave()`

const startedAfterMachine = (code: string): string =>
  code.replace(
    /^const machine = (?:.*\)|[^]*?^}\))$/m,
    "$&\nconst node = await replica({ machine, directory: 'data' })",
  )

const IMPORT = /^import .*$/gm

/** An example with one of these marks continues an earlier one. Each function adds what the page leaves out. */
const SURROUNDINGS: Readonly<Record<string, (code: string) => string>> = {
  machine: withMachine,
  'seats-machine': (code) => `${TUTORIAL_MACHINE}\n${code}`,
  seats: (code) => `${TUTORIAL_MACHINE}\n${withReplica(code)}`,
  owners: (code) =>
    `import { defineMachine } from 'rxraft'\n${TABLES_MACHINE}\n${withReplica(code)}`,
  'own-machine': (code) => `import { defineMachine } from 'rxraft'
import { replica } from 'rxraft/replica'
import { Table } from 'rxraft/table'
${startedAfterMachine(code)}
await node.leave()`,
  booked: (code) => `${TUTORIAL_MACHINE}
const earlier = await replica({ machine, directory: 'data' })
await earlier.apply({ type: 'book', seat: '1A', name: 'ada' })
await earlier.leave()
${code}`,
  coordinator: (code) => `import { combine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
const machine = combine(coordination)
${withReplica(`const coordinator = coordinate(node)\n${code}`)}`,
  notes: (code) => `import { writeFileSync } from 'node:fs'
writeFileSync('notes.mjs', ${JSON.stringify(WORKER_MODULE)})
${code}`,
  // A server runs until its supervisor stops it.
  terminated: (code) => `process.env.PORT = '0'\n${code}\nprocess.kill(process.pid, 'SIGTERM')`,
  marbles: (code) => `import { deepStrictEqual } from 'node:assert'
import { map } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { cluster, expectLeader, expectStream } from 'rxraft/testing'
${code.match(IMPORT)?.join('\n') ?? ''}
new TestScheduler(deepStrictEqual).run(({ hot }) => {${code.replace(IMPORT, '')}\n})`,
}

/** Returns a block as a whole program. */
export const completed = (block: Block): Block => ({
  ...block,
  code: block.marks.reduce((code, mark) => SURROUNDINGS[mark]?.(code) ?? code, block.code),
})
