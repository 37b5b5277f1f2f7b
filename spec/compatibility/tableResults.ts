// An application whose commands return tables, for bundles with earlier releases.
import { buffer } from 'node:stream/consumers'
import { filter, firstValueFrom, lastValueFrom, map, take, toArray } from 'rxjs'
import { raft, type Storage, type Transport } from 'rxraft'
import { Table } from 'rxraft/table'
import type { Series } from '../lib/table/values/versions.ts'

export { Table }

interface Place {
  readonly storage: Storage
  readonly holdLevel?: true
  readonly id?: string
  readonly members?: readonly string[]
  readonly transport?: Transport
}

export function start(series: Series, place: Place) {
  const machine = {
    initial: series.initial(),
    apply(state: unknown, n: number) {
      const next = series.next(state, n)
      return [next, next] as const
    },
  }
  const node = raft({ id: 'a', ...place, machine, snapshotTailBytes: 0, log: false })
  node.connect()
  type Session = Awaited<ReturnType<typeof node.promises.session>>
  const results$ = node
    .consume('mailer', () => {}, { after: 0, results: true })
    .pipe(map(({ result }) => result))
  const leads = () => firstValueFrom(node.role$.pipe(filter(({ role }) => role === 'leader')))
  return {
    node,
    leads,
    /** Gives the consumer a position, and stops it. */
    async pauseConsumer() {
      await leads()
      const consuming = results$.subscribe()
      while (node.consumerStatus().length === 0) await node.promises.session()
      // A position at the start would keep the whole log, and a new server would need no snapshot.
      await firstValueFrom(node.status$.pipe(filter(() => node.consumerStatus()[0]!.position > 1)))
      consuming.unsubscribe()
    },
    /** Sends the same requests each time. */
    async send(session: Session, count: number) {
      await leads()
      const results: unknown[] = []
      for (let sequence = 0; sequence < count; sequence++) {
        const request = { session, sequence, lowest: 0 }
        results.push((await node.promises.propose(sequence, { request })).result)
      }
      return results
    },
    consume: (count: number) => lastValueFrom(results$.pipe(take(count), toArray())),
    snapshot: () => lastValueFrom(node.snapshot()),
    backup: () => buffer(node.backup()),
    stop: () => node.stop(),
  }
}
