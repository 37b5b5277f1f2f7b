/** The published engine with its default codec, and objects as commands. */
import { defineMachine, msgpack, raft, type Machine } from 'rxraft'
import { drive, fail } from '../harness/load.ts'
import { runWorker } from '../harness/worker.ts'
import { leads, serverOptionsOf } from '../node.ts'

const transfers = Array.from({ length: 256 }, (_, i) => ({
  type: 'transfer' as const,
  from: `account-${i}`,
  to: `account-${255 - i}`,
  amount: 10 * i,
}))

type Transfer = (typeof transfers)[number]

const plain: Machine<number, Transfer, number> = {
  initial: 0,
  apply: (sum, { amount }) => [(sum + amount) >>> 0, sum],
}

const defined = defineMachine({
  initial: 0,
  commands: { transfer: (sum, { amount }: Transfer) => [(sum + amount) >>> 0, sum] },
})

runWorker(async (config) => {
  const machine: typeof plain = config.mode === 'defined' ? defined : plain
  const node = raft({ ...serverOptionsOf(config), machine, codec: msgpack<Transfer>() })
  node.status$.subscribe({ error: fail })
  node.connect()
  return {
    leads: await leads(node),
    drive: (load, meter) =>
      drive((bytes, observer) => node.submit(transfers[bytes[0]!]!, observer), load, meter),
  }
})
