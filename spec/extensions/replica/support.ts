import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { filter, firstValueFrom } from 'rxjs'
import type { Members, RaftNode } from 'rxraft'
import { onTestFinished } from 'vitest'
import { freePorts } from '../../../tools/rig/ports.ts'
import { removeDirectory } from '../../support/removeDirectory.ts'

export const secret = 'a secret that only these specs use'

export const counter = {
  initial: 0,
  apply: (count: number, by: number) => [count + by, count + by] as const,
}

export function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-replica-'))
  onTestFinished(() => removeDirectory(directory))
  return directory
}

/** Options for replicas on 127.0.0.1 that list each other. */
export async function places(count: number) {
  const discover = (await freePorts(count)).map((port) => `127.0.0.1:${port}`)
  const same = {
    discover,
    secret,
    bootstrap: { until: '2999-01-01' },
    log: false as const,
    file: { segmentSize: 1 << 16 },
  }
  return discover.map((listen) => ({ ...same, listen, directory: newDirectory() }))
}

/** Stops the node at the end of the test. */
export async function kept<N extends { stop(): Promise<void> }>(starting: Promise<N>): Promise<N> {
  const node = await starting
  onTestFinished(() => node.stop())
  return node
}

export const withVoters = (
  node: Pick<RaftNode<never, never>, 'members$'>,
  count: number,
): Promise<Members> =>
  firstValueFrom(
    node.members$.pipe(
      filter(({ voters, outgoing }) => voters.length === count && outgoing.length === 0),
    ),
  )
