import { Compacted, type Applied, type Trace } from 'rxraft'
import { pack } from '../../lib/protocol/batch.ts'
import { commandCodec } from '../../kv/store/codec.ts'
import type { Command, Result } from '../../kv/store/types.ts'

export type Commit = Applied<Command, Result>

/** A compacted log. */
export const history = (from: number): never => {
  throw new Compacted(from, from + 1)
}

/** The trace of a step that applies these entries, with one batch for each range of indexes. */
export function traced(...commits: readonly Commit[]): Trace {
  const codec = commandCodec()
  const runs = commits.reduce<Commit[][]>((all, commit) => {
    if (all.at(-1)?.at(-1)?.index === commit.index - 1) all.at(-1)!.push(commit)
    else all.push([commit])
    return all
  }, [])
  const applied = runs.map((results) => {
    const bytes = pack(results.map(({ command }) => codec.encode(command)))
    const { index, term } = results[0]!
    return { batch: { index, term, kind: 'command', count: results.length, bytes }, results }
  })
  const state = { appliedIndex: commits.at(-1)?.index ?? 0 }
  return { type: 'step', step: { applied, state } } as unknown as Trace
}
