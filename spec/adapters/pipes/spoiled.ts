import { map, noop, pipe } from 'rxjs'
import { raft, StorageError, type Notice } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { sum } from '../../docs/remedies/servers.ts'

export type Side = 'request' | 'event' | 'outbound' | 'inbound'

/** Gets each value on each side of both adapters, and returns what goes on in its place. */
export type Spoil = (side: Side, value: unknown) => unknown

type Fields = Readonly<Record<string, unknown>>

export function typeIn(value: unknown): string {
  const { type, message } = value as { type?: string; message?: { type: string } }
  return type ?? message!.type
}

function replaced(value: unknown, [key, ...rest]: readonly string[], junk: unknown): unknown {
  if (key === undefined) return junk
  if (typeof value !== 'object' || value === null || !(key in value)) return value
  const copy = Array.isArray(value) ? [...(value as unknown[])] : { ...value }
  return Object.assign(copy, { [key]: replaced((value as Fields)[key], rest, junk) })
}

/** Puts `junk` at a place such as `event restored batches 0 bytes`. */
export function spoiling(place: string, junk: unknown): Spoil {
  const [where, type, ...path] = place.split(' ')
  return (side, value) =>
    side === where && typeIn(value) === type ? replaced(value, path, junk) : value
}

/** An election, forwarded commands, a read, a snapshot for a late server, and a restart, in virtual time. */
export function live(spoil: Spoil) {
  const time = new VirtualCluster()
  const net = network({ scheduler: time.clock })
  const seen = { failures: [] as Error[], notices: [] as Notice[], sums: [] as unknown[] }
  let values = 0
  const on = <T>(side: Side) =>
    map((value: T) => {
      // Without latency, a transfer that starts again and again would stop virtual time.
      if (++values > 2_000) throw new StorageError('no end of values')
      return spoil(side, value) as T
    })
  const disks = { a: memory(), b: memory(), c: memory() }
  const start = (id: keyof typeof disks) => {
    const node = raft({
      id,
      members: [...'abc'],
      machine: sum,
      storage: pipe(on('request'), disks[id], on('event')),
      transport: pipe(on('outbound'), net.join(id), on('inbound')),
      scheduler: time.clock,
      turnScheduler: time.clock,
      shortcuts: true,
      forward: true,
      random: () => 0.4 * 'abc'.indexOf(id),
      snapshotTailBytes: 0,
      log: (notice) => seen.notices.push(notice),
    })
    node.role$.subscribe({ error: (error: unknown) => seen.failures.push(error as Error) })
    return { node, running: node.connect() }
  }
  const [a, b] = [start('a'), start('b')]
  time.pass(1_200)
  for (const call$ of [b.node.propose(1), a.node.snapshot(), b.node.propose(2)]) {
    ;(call$ as ReturnType<typeof a.node.snapshot>).subscribe({ error: noop })
    time.pass(50)
  }
  const late = start('c')
  time.pass(600)
  late.running.unsubscribe()
  const c = start('c')
  time.pass(300)
  c.node.query(null as never).subscribe({ next: (it) => seen.sums.push(it), error: noop })
  time.pass(100)
  for (const { running } of [a, b, c]) running.unsubscribe()
  time.stop()
  return seen
}
