import { msgpack } from '../../../../lib/codec.ts'
import { pack, type Batch } from '../../../../lib/protocol/batch.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import { encodeAcknowledgement } from '../../../../lib/protocol/requests/acknowledgements.ts'
import type { RequestHeader, SessionLimits } from '../../../../lib/protocol/requests/sessions.ts'
import type {
  AppliedRequests,
  EntryResult,
} from '../../../../node/machines/common/deduplication.ts'
import {
  createApplication,
  type Application,
} from '../../../../node/machines/reducer/application.ts'
import { requests } from '../../../operators/support.ts'

export const MIB = 2 ** 20

const CHUNK = MIB / 4

/** Applies requests entry by entry. The state lists the commands that have succeeded. */
export class RequestLog {
  app: Application<undefined, readonly string[]>
  #index = 0

  constructor(
    private readonly resultOf: (command: string) => unknown,
    create = createApplication,
  ) {
    this.app = this.#start(create)
  }

  get applied(): readonly string[] {
    return this.app.query(undefined)
  }

  open(limits: Partial<SessionLimits> = {}): number {
    this.#apply(
      requests(++this.#index, 1, { sessions: 10_000, results: 1000, entries: 1e9, ...limits }),
    )
    return this.#index
  }

  send(session: number, sequence: number, command = '', lowest = 0): EntryResult {
    const header: RequestHeader = { session: { index: session, term: 1 }, sequence, lowest }
    return this.#apply(requests(++this.#index, 1, [header, command]))
  }

  /** Sends one command in a new session, and returns the session. */
  visit(command = ''): number {
    const session = this.open()
    this.send(session, 0, command)
    return session
  }

  acknowledge(session: number, lowest: number): void {
    const bytes = pack([encodeAcknowledgement({ session, lowest })])
    this.#apply({ index: ++this.#index, term: 1, kind: 'request', count: 1, bytes })
  }

  /** Goes on from a snapshot, and returns its size. */
  restart(create = createApplication): number {
    const bytes = this.snapshot()
    this.restore(bytes, this.#index, create)
    return bytes.length
  }

  snapshot(): Buffer {
    const { next } = this.app.capture()
    const chunks: Buffer[] = []
    let isDone = false
    while (!isDone)
      next(
        (bytes, isLast) => void (chunks.push(Buffer.from(bytes)), (isDone = isLast)),
        (error) => {
          throw error
        },
      )
    return Buffer.concat(chunks)
  }

  restore(snapshot: Uint8Array, index: number, create = createApplication): void {
    const mark = { index, term: 1, members: initialConfiguration(['a']) }
    this.app = this.#start(create)
    this.#index = index
    for (let offset = 0; offset < snapshot.length; offset += CHUNK) {
      const [bytes, isLast] = [
        snapshot.subarray(offset, offset + CHUNK),
        offset + CHUNK >= snapshot.length,
      ]
      this.app.restore({ mark, offset, bytes, isLast })
    }
  }

  #apply(batch: Batch): EntryResult {
    return (this.app.apply(batch) as AppliedRequests<string, unknown>).entryResults[0]
  }

  #start(create: typeof createApplication) {
    const machine = {
      initial: [] as readonly string[],
      apply: (all: readonly string[], command: string) =>
        [[...all, command], this.resultOf(command)] as const,
      query: (all: readonly string[], _: undefined) => all,
    }
    return create(machine, msgpack<string>())
  }
}
