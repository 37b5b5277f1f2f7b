/** `node.apply` with objects as commands, and a subscriber of `commits$` at every server. */
import { defineMachine, raft } from 'rxraft'
import { drive, fail } from '../harness/load.ts'
import { runWorker } from '../harness/worker.ts'
import { leads, serverOptionsOf } from '../node.ts'

const orders = Array.from({ length: 256 }, (_, i) => ({
  type: 'order' as const,
  user: { id: `user-${i}`, name: `name ${i}` },
  items: [`item-${i}`, `item-${255 - i}`],
  cents: 10 * i,
}))

const machine = defineMachine({
  initial: 0,
  commands: { order: (sum, { cents }: (typeof orders)[number]) => [(sum + cents) >>> 0, sum] },
})

runWorker(async (config) => {
  const node = raft({ ...serverOptionsOf(config), machine, strict: false })
  const centsOf = new Map<string, number>()
  node.commits$.subscribe({
    next: ({ command }) => centsOf.set(command.user.id, command.cents),
    error: fail,
  })
  node.connect()
  return {
    leads: await leads(node),
    drive: (load, meter) =>
      drive(
        (bytes, observer) =>
          void node.apply(orders[bytes[0]!]!).then(() => observer.applied(), fail),
        load,
        meter,
      ),
  }
})
