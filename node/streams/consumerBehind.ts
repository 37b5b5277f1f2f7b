import { RaftError } from '../../lib/protocol/errors/raftError.ts'
import type { Index } from '../../lib/protocol/types.ts'

export type Lack = 'entries' | 'results' | { readonly unplain: string }

/** This server no longer has the next commits of a consumer. The consumer stops, and keeps its position. */
export class ConsumerBehind extends RaftError {
  readonly code = 'consumer-behind'

  constructor(
    readonly consumer: string,
    /** The last entry that the consumer has handled; 0 for a new consumer. */
    readonly position: Index,
    /** The lowest value of the option `after` with which this server can continue. */
    readonly after: Index,
    lacks: Lack = 'entries',
    /** `after: 'now'` has no effect once the log has a position, even that of 0. */
    isNew = position === 0,
  ) {
    super(
      `the consumer "${consumer}" needs ${describe(lacks, position, after)} with the option { after: ${after} }` +
        (isNew
          ? ". A new consumer can begin with { after: 'now' }"
          : ` or with node.promises.resumeConsumer('${consumer}', { skip: ${after} })`),
    )
  }
}

function describe(lacks: Lack, position: Index, after: Index): string {
  if (typeof lacks === 'object')
    return `the result of entry ${after}, which has ${lacks.unplain} and would not survive a restart: let apply return plain data, and give this commit up`
  const entries = `the entries ${position + 1} to ${after}, which this server has`
  const what = lacks === 'entries' ? `${entries} compacted` : `the results of ${entries} not kept`
  return `${what}: transfer the leadership if another server still has them, or give them up`
}
