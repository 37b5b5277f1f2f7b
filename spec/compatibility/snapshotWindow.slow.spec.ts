import { fileURLToPath, pathToFileURL } from 'node:url'
import type { raft } from 'rxraft'
import { expect, it } from 'vitest'
import { released } from '../../tools/rig/released.ts'
import { transferSnapshot } from '../support/snapshotTransfer.ts'

const library = fileURLToPath(new URL('../node/machines/facts/library.ts', import.meta.url))
const bundle = pathToFileURL(await released(library, '101af34')).href
const old = (await import(bundle)) as { readonly raft: typeof raft }

it.each(['leader', 'learner'])(
  'with a %s of 101af34, each chunk travels once and alone',
  (role) => {
    // With `shortcuts`, a lone leader would raise the cluster's level beyond that release.
    const leader = { shortcuts: false }
    const { sentAt } = transferSnapshot({ chunks: 20, leader, [role]: { raft: old.raft } })
    expect(sentAt.slice(1).map((at, i) => at - sentAt[i]!)).toEqual(Array(19).fill(80))
  },
)
