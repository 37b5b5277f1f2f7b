import { filter, firstValueFrom, NEVER, race, Subject } from 'rxjs'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { onTestFinished } from 'vitest'
import { counter } from '../replica/support.ts'

const members = ['a', 'b', 'c']

/** The leader `a`, the follower `b` and the witness `c`, with the consumer `mailer` of a counter. */
export function mailingCluster(
  options: { maxConsumerLagBytes?: number; snapshotTailBytes?: number } = {},
) {
  const storages = members.map(() => memory())
  const handled: number[] = []
  const poison = new Set<number>()
  const hung$ = new Subject<number>()
  let running: { unsubscribe(): void }[] = []

  const mail = ({ command, index }: { command: number; index: number }) =>
    poison.has(command) ? (hung$.next(index), NEVER) : handled.push(command)

  /** Crashes all servers, and starts them again. */
  function restart(machine = counter, { consumes = true, electionTimeout = 150 } = {}) {
    for (const subscription of running) subscription.unsubscribe()
    const net = network()
    const nodes = members.map((id, i) => {
      const timeout = id === 'a' ? electionTimeout : 60_000
      return raft({
        ...{ id, members, witnesses: ['c'], storage: storages[i]!, transport: net.join(id) },
        ...{ electionTimeout: [timeout, 2 * timeout], heartbeat: electionTimeout / 4 },
        ...options,
        machine,
        log: false,
      })
    })
    running = nodes.map((node) => node.connect())
    if (consumes) running.push(nodes[0]!.consume('mailer', mail, { after: 0 }).subscribe())
    return nodes
  }
  onTestFinished(() => running.forEach((subscription) => subscription.unsubscribe()))

  /** Crashes each leader while it handles `command`, until the consumer pauses. */
  async function pauseAt(command: number, machine = counter) {
    const hurried = { electionTimeout: 40 }
    poison.add(command)
    const hangs = firstValueFrom(hung$)
    await restart(counter, hurried)[0]!.apply(command)
    const index = await hangs
    for (;;) {
      const { trace$ } = restart(counter, hurried)[0]!
      const paused$ = trace$.pipe(
        filter((trace) => trace.type === 'notice' && trace.code === 'consumer-paused'),
      )
      if ((await firstValueFrom(race(hung$, paused$))) !== index) break
    }
    const nodes = restart(machine)
    await Promise.all(nodes.map((node) => node.ready()))
    return { nodes, index }
  }
  return { restart, pauseAt, handled, poison }
}
