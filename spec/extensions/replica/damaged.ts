import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { filter, firstValueFrom } from 'rxjs'
import type { Notice } from 'rxraft'
import { replica, type ReplicaFor, type ReplicaOptions } from 'rxraft/replica'
import { counter, kept, places } from './support.ts'

type Node = ReplicaFor<unknown, number, number, null, number, number>
type Options = ReplicaOptions<number, number, number, null, number>

export const machine = { ...counter, query: (count: number, _query: null) => count }

export interface Trio {
  readonly nodes: Node[]
  readonly directories: readonly string[]
  readonly notices: Notice[]
  start(n: number, more?: Partial<Options>): Promise<Node>
  /** Resolves when exactly the three running replicas vote, and each is ready. */
  whole(): Promise<void>
}

/** Three voters with a count of 5, of which the first has led. It grows out of one server, which spares the wait of a bootstrap. */
export async function trio(
  each: (n: number, directory: string) => object = () => ({}),
): Promise<Trio> {
  const all = await places(3)
  const directories = all.map(({ directory }) => directory)
  const notices: Notice[] = []
  const nodes: Node[] = []
  const own = (n: number) => ({ machine, file: all[n]!.file, ...each(n, directories[n]!) })
  const start = async (n: number, more: Partial<Options> = {}): Promise<Node> => {
    const log = (notice: Notice) => notices.push(notice)
    const node = await kept(replica({ ...all[n]!, ...own(n), bootstrap: false, log, ...more }))
    return (nodes[n] = node)
  }
  const whole = async (): Promise<void> => {
    const isWhole = (voters: readonly string[]) => nodes.every(({ id }) => voters.includes(id))
    for (const node of nodes) {
      await node.ready()
      await firstValueFrom(
        node.members$.pipe(filter(({ voters, outgoing }) => isWhole(voters) && !outgoing.length)),
      )
    }
  }
  const first = await kept(replica({ ...own(0), directory: directories[0]!, log: false }))
  await first.ready()
  await first.apply(5)
  await first.stop()
  await Promise.all([0, 1, 2].map((n) => start(n)))
  await whole()
  return { nodes, directories, notices, start, whole }
}

export const fileIn = (directory: string, pattern: RegExp): string =>
  join(
    directory,
    readdirSync(directory).find((name) => pattern.test(name))!,
  )

export function flip(path: string, offset: number): void {
  const bytes = readFileSync(path)
  bytes[offset]! ^= 1
  writeFileSync(path, bytes)
}

/** The name and bytes of each file. */
export const contentOf = (directory: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(directory)
      .filter((name) => statSync(join(directory, name)).isFile())
      .map((name) => [name, readFileSync(join(directory, name), 'base64')]),
  )
