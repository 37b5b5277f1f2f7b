import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { Fault, FaultKind } from './faults.ts'

/** A fault that can start. Its end (`heal`, `restart`, …) is scheduled with it. */
export type FaultType = Exclude<
  FaultKind,
  'heal' | 'release' | 'restart' | 'resume' | 'unstallDisk' | 'freeDisk' | 'makeRoom'
>

/** Draws a fault of this type: its beginning, then its end. */
export function randomFault(
  chance: Prng,
  ids: readonly NodeId[],
  type: FaultType,
  longest: Millis,
  drift = DEFAULT_DRIFT,
): readonly [Fault, ...Fault[]] {
  switch (type) {
    case 'cut':
    case 'partition':
    case 'bridge':
    case 'ring':
      return [randomPartition(chance, ids, type), { type: 'heal' }]
    case 'hold':
      return randomHold(chance, ids)
    case 'lose':
    case 'duplicate':
    case 'reorder': {
      const rate = chance.next() ** 2 * (type === 'lose' ? 0.5 : 1)
      return [
        { type: type, rate },
        { type: type, rate: 0 },
      ]
    }
    case 'delay':
      return [
        { type: 'delay', ms: chance.next() ** 2 * 200 },
        { type: 'delay', ms: 0 },
      ]
    case 'echo':
      return [
        { type: 'echo', rate: chance.next(), ms: chance.next() ** 2 * longest },
        { type: 'echo', rate: 0, ms: 0 },
      ]
    default:
      return randomServerFault(chance, chance.pick(ids), type, drift)
  }
}

/** How much faster the fastest clock may run than the slowest, as a share. */
const DEFAULT_DRIFT = 3

function randomHold(chance: Prng, ids: readonly NodeId[]): readonly [Fault, Fault] {
  const [from, to] = chance.shuffle(ids)
  const way = { from: from!, to: to ?? from! }
  return [
    { type: 'hold', ...way },
    { type: 'release', ...way },
  ]
}

type PartitionType = 'cut' | 'partition' | 'bridge' | 'ring'

function randomPartition(chance: Prng, ids: readonly NodeId[], type: PartitionType): Fault {
  const order = chance.shuffle(ids)
  const [first, ...others] = order
  switch (type) {
    case 'cut':
      return { type, from: first!, to: others[0] ?? first! }
    case 'ring':
      return { type, order }
    case 'partition': {
      const size = chance.whole(1, Math.max(1, ids.length - 1))
      return { type, groups: [order.slice(0, size), order.slice(size)] }
    }
    case 'bridge': {
      const half = others.length >> 1
      return { type, over: first!, groups: [others.slice(0, half), others.slice(half)] }
    }
  }
}

type ServerFaultType = Exclude<
  FaultType,
  PartitionType | 'lose' | 'duplicate' | 'reorder' | 'delay' | 'echo' | 'hold'
>

function randomServerFault(
  chance: Prng,
  id: NodeId,
  type: ServerFaultType,
  drift: number,
): readonly [Fault, ...Fault[]] {
  const restart: Fault = { type: 'restart', id }
  switch (type) {
    case 'crash':
    case 'loseWrites':
    case 'flipBit':
    case 'flipSnapshot':
    case 'wipeDisk':
      return [{ type, id }, restart]
    case 'failFsync':
    case 'tearWrite':
      return [{ type, id, keep: chance.next() }, restart]
    case 'pause':
      return fromTo({ type, id }, { type: 'resume', id })
    case 'jump':
      return [{ type, id, ms: chance.next() ** 2 * 2_000 }]
    case 'drift':
      return fromTo(
        { type, id, rate: (1 + drift) ** chance.between(-0.5, 0.5) },
        { type, id, rate: 1 },
      )
    case 'slowDisk':
      return fromTo({ type, id, ms: chance.next() ** 2 * 300 }, { type, id, ms: 0 })
    case 'stallDisk':
      return fromTo({ type, id }, { type: 'unstallDisk', id })
    case 'tearSnapshot':
      return [{ type, id, keep: chance.next(), isEnd: chance.is(0.5) }, restart]
    case 'garbleChunk':
      return [{ type, id }]
    case 'runShort':
      return fromTo({ type, id }, { type: 'makeRoom', id })
    case 'fillDisk':
      return [{ type, id }, { type: 'freeDisk', id }, restart]
  }
}

const fromTo = (begin: Fault, end: Fault): readonly [Fault, Fault] => [begin, end]
