import { Subject } from 'rxjs'
import { withoutOffer } from '../../../../lib/contracts/abilities.ts'
import {
  lastIndexOf,
  pack,
  unpack,
  type Batch,
  type EntryKind,
} from '../../../../lib/protocol/batch.ts'
import type {
  DiskEvent,
  DiskRequest,
  Notice,
  Loaded,
  Save,
  Saved,
} from '../../../../lib/protocol/storage.ts'
import { isInstance } from '../../../../lib/protocol/support/values.ts'
import type { Storage } from '../../../../lib/types/adapterTypes.ts'

/** A subscribed storage and its output. */
export interface Run {
  readonly events: readonly DiskEvent[]
  readonly saved: readonly Saved[]
  /** All events about snapshots. */
  readonly pieces: readonly Piece[]
  readonly notices: readonly Notice[]
  readonly save$: Subject<DiskRequest>
  /** Waits for `Loaded`. Rejects with the stream's error. */
  restored(): Promise<Loaded>
  /** Waits for this many `saved` events. Rejects with the stream's error. */
  acknowledged(count: number): Promise<void>
  /** Waits for this many events about snapshots, and resolves with the last one. */
  answered(count: number): Promise<Piece>
  /** Waits for the end of the stream. Resolves with its error, or with `undefined` if it completed. */
  ended(): Promise<unknown>
  stop(): void
}

/** Events of a storage about snapshots. */
export type Piece = Extract<DiskEvent, { type: `chunk${string}` }>

const isPiece = (fact: DiskEvent): fact is Piece => fact.type.startsWith('chunk')

/** Subscribes to a storage. `early` is sent at once. */
export function run(storage: Storage, early: readonly DiskRequest[] = []): Run {
  const events: DiskEvent[] = []
  const save$ = new Subject<DiskRequest>()
  const checks = new Set<() => void>()
  let end: { readonly error: unknown } | undefined
  const recheck = (): void => checks.forEach((check) => check())
  const finish = (error?: unknown): void => {
    end = { error }
    recheck()
  }
  const subscription = storage(save$).subscribe({
    next: (event) => {
      events.push(withoutOffer(event))
      recheck()
    },
    error: finish,
    complete: () => finish(),
  })
  for (const save of early) save$.next(save)

  const until = (isSo: () => boolean): Promise<void> =>
    new Promise((resolve, reject) => {
      const check = (): void => {
        if (isSo()) resolve()
        else if (end !== undefined) reject(asError(end.error))
        else return
        checks.delete(check)
      }
      checks.add(check)
      check()
    })
  const saved = (): Saved[] => events.filter((event) => event.type === 'saved')
  return {
    events,
    save$,
    get saved() {
      return saved()
    },
    get pieces() {
      return events.filter(isPiece)
    },
    get notices() {
      return events.filter((event) => event.type === 'notice')
    },
    async restored() {
      const find = (): Loaded | undefined => events.find((event) => event.type === 'restored')
      await until(() => find() !== undefined)
      return find()!
    },
    acknowledged: (count) => until(() => saved().length >= count),
    async answered(count) {
      await until(() => events.filter(isPiece).length >= count)
      return events.filter(isPiece)[count - 1]!
    },
    async ended() {
      await until(() => end !== undefined)
      return end!.error
    },
    stop: () => subscription.unsubscribe(),
  }
}

/** Subscribes, returns the loaded data, and stops. */
export async function reopen(storage: Storage): Promise<Loaded & { readonly notices: Notice[] }> {
  const item = run(storage)
  try {
    const restored = await item.restored()
    return { ...restored, notices: [...item.notices] }
  } finally {
    item.stop()
  }
}

/** Subscribes, saves everything, waits until it is durable, and stops. */
export async function saveAll(storage: Storage, saves: readonly Save[]): Promise<void> {
  const item = run(storage)
  await item.restored()
  for (const save of saves) item.save$.next(save)
  await item.acknowledged(saves.length)
  item.stop()
}

export function batch(
  index: number,
  term: number,
  texts: string[],
  kind: EntryKind = 'command',
): Batch {
  const bytes = pack(texts.map((text) => new TextEncoder().encode(text)))
  return { index, term, kind, count: texts.length, bytes }
}

export const save = (
  sequence: number,
  term: number,
  vote: string | undefined,
  ...batches: Batch[]
): Save => ({ type: 'save', sequence, term, vote, batches })

/** Formats entries as `index@term kind text`, regardless of their batches. */
export const entriesOf = (batches: readonly Batch[]): string[] =>
  batches.flatMap((batch) =>
    unpack(batch).map(
      (bytes, i) =>
        `${batch.index + i}@${batch.term} ${batch.kind} ${Buffer.from(bytes).toString('latin1')}`,
    ),
  )

/** The expected log after some saves in the same format, computed in the simplest way. */
export function logAfter(saves: readonly Save[]): string[] {
  let log: string[] = []
  for (const batch of saves.flatMap(({ batches }) => batches)) {
    log = [...log.slice(0, batch.index - 1), ...entriesOf([batch])]
  }
  return log
}

/** Whether the batches follow each other without gaps from an index on. */
export const areConsecutive = (batches: readonly Batch[], first = 1): boolean =>
  batches.every((batch, i) => batch.index === (i === 0 ? first : lastIndexOf(batches[i - 1]!) + 1))

const asError = (error: unknown): Error =>
  isInstance(error, Error) ? error : new Error('the storage completed too early')
