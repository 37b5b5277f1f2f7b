/** Three servers in one process and in memory, each with a subscriber of `commits$`. No disk or network hides its cost. */
import { defineMachine, raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { fail } from '../harness/load.ts'
import { runWorker } from '../harness/worker.ts'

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

const members = ['a', 'b', 'c']
const links = network()

function start(id: string) {
  // `a` leads, and stays the leader while another process has the processor.
  const electionTimeout = id === 'a' ? ([150, 160] as const) : ([60_000, 70_000] as const)
  const quiet = { electionTimeout, checkQuorum: false, strict: false, log: false as const }
  const node = raft({
    id,
    members,
    machine,
    storage: memory(),
    transport: links.join(id),
    ...quiet,
  })
  const centsOf = new Map<string, number>()
  node.commits$.subscribe({
    next: ({ command }) => centsOf.set(command.user.id, command.cents),
    error: fail,
  })
  node.connect()
  return node
}

/** Returns the processor time of one commit in µs, while `callers` apply commands for about `ms`. */
async function cost({ apply }: ReturnType<typeof start>, callers: number, ms: number) {
  const [before, end] = [process.cpuUsage(), performance.now() + ms]
  let commits = 0
  const call = async (): Promise<void> => {
    do await apply(orders[commits++ % orders.length]!)
    while (performance.now() < end)
  }
  await Promise.all(Array.from({ length: callers }, call))
  const { user, system } = process.cpuUsage(before)
  return (user + system) / commits
}

runWorker(async () => {
  const leader = members.map(start)[0]!
  await leader.ready()
  return {
    leads: true,
    actions: { cost: (turn) => cost(leader, ...(turn as [callers: number, ms: number])) },
  }
})
