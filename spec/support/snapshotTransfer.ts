import { identity, map, pipe } from 'rxjs'
import { raft, type RaftOptions, type Storage } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { seeded } from 'rxraft/testing'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { latency, network } from 'rxraft/transport/memory'
import { expect, onTestFinished } from 'vitest'
import type { LinkOperator } from '../../adapters/transport/memory/links.ts'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'

export const CHUNK_BYTES = 1_024

const machine = { initial: '', apply: (_: string, text: string) => [text, 0] as const }
const textOf = (bytes: number): string =>
  Array.from({ length: bytes / 8 }, (_, i) => String(i).padStart(8)).join('')

type Server = Partial<RaftOptions<string, string, number>>

export interface Transfer {
  readonly chunks?: number
  readonly roundTrip?: number
  /** What else happens to the leader's messages. */
  readonly link?: (clock: VirtualClock) => LinkOperator
  readonly leader?: Server
  readonly learner?: Server
}

/** Reads small chunks, and overwrites each as soon as a storage may. */
function thriftyStorage(): Storage {
  const buffers = [new Uint8Array(CHUNK_BYTES), new Uint8Array(CHUNK_BYTES)]
  return pipe(
    memory(),
    map((event) => {
      if (event.type !== 'chunkRead' || event.bytes === undefined) return event
      const part = event.bytes.subarray(0, CHUNK_BYTES)
      const buffer = buffers.reverse()[0]!
      buffer.set(part)
      const whole = { ...event, bytes: buffer.subarray(0, part.length) }
      return part.length < event.bytes.length
        ? { ...whole, isLast: false, checksum: undefined }
        : whole
    }),
  )
}

/** A learner gets a snapshot, in virtual time. Returns how long that takes, and when each chunk has left. */
export function transferSnapshot(transfer: Transfer) {
  const { chunks = 200, roundTrip = 80, link = () => identity } = transfer
  const clock = new VirtualClock()
  const sentAt: number[] = []
  const counted: LinkOperator = map((envelope) => {
    if (envelope.message.type === 'install') sentAt.push(clock.now())
    return envelope
  })
  const hop = () => latency(roundTrip / 2, clock)
  const net = network({
    scheduler: clock,
    link: (from) => (from === 'a' ? pipe(counted, link(clock), hop()) : hop()),
  })
  const start = (id: string, options: Server) => {
    const node = raft({
      ...{ id, machine, storage: thriftyStorage(), transport: net.join(id), random: seeded(1) },
      ...{ scheduler: clock, turnScheduler: clock, log: false as const },
      ...options,
    })
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
    return node
  }
  const a = start('a', { snapshotTailBytes: 0, ...transfer.leader })
  const b = start('b', { members: [], ...transfer.learner })
  const text = textOf((chunks - 1) * CHUNK_BYTES)
  clock.runUntil(1_000)
  a.propose(text).subscribe()
  clock.runUntil(1_100)
  a.snapshot().subscribe()
  clock.runUntil(2_000)
  const { snapshotIndex } = currentStatus(a)
  a.change({ learners: ['b'] }).subscribe()
  while (currentStatus(b).appliedIndex < snapshotIndex && clock.now() < 100_000)
    clock.runUntil(clock.now() + 10)
  const ms = clock.now() - 2_000
  let state = ''
  b.state$.subscribe((it) => (state = it))
  clock.runUntil(clock.now() + 1_000)
  expect(state === text).toBe(true)
  return { ms, sentAt }
}
