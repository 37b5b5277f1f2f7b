import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Caller } from '../../rig/calls.ts'
import { eventually } from '../../rig/eventually.ts'
import type { Scenario } from '../sqlite/run.ts'
import { BLOCK_MS, HANDLED, HANG_MS } from './settings.ts'

/** `npm run nemesis -- --threads`: blocks the applications of replicas in threads, lets them hang, and kills them. */
export const threads: Scenario = {
  program: 'tools/nemesis/threads/server.ts',
  async injectFaults(fleet, workload, random, deadline) {
    const { acknowledged } = workload
    const { ids, problems, ready } = fleet
    const read = (name: string): string => {
      const path = join(fleet.directory, name)
      return existsSync(path) ? readFileSync(path, 'utf8') : ''
    }
    const until = (what: string, holds: () => boolean) =>
      eventually(() => holds() || problems.length > 0, what, { within: 60_000 })
    const leader = (): string => read('leaders').at(-1)!
    /** Returns the number of elections meanwhile. */
    const block = async (ms: number, ...blocked: readonly string[]): Promise<number> => {
      const before = read('leaders').length
      type Blockable = Caller<{ block: (ms: number) => unknown }>
      await Promise.all(
        blocked.map((id) => (ready.get(id) as unknown as Blockable).call('block', ms)),
      )
      return read('leaders').length - before
    }
    const counts = { blocks: 0, electionsInBlocks: 0, hangs: 0 }
    const blockBriefly = async (...blocked: readonly string[]): Promise<void> => {
      counts.blocks++
      counts.electionsInBlocks += await block(BLOCK_MS, ...blocked)
    }
    const faults = [
      () => blockBriefly(leader()),
      () => blockBriefly(...ids),
      async () => {
        counts.hangs++
        if ((await block(HANG_MS, leader())) === 0)
          problems.push('a leader kept its leadership while its application hung')
      },
      async () => {
        const id = ids[Math.floor(random() * ids.length)]!
        await fleet.kill(id)
        fleet.start(id)
      },
    ]
    for (
      let i = 0;
      problems.length === 0 && (i < faults.length || performance.now() < deadline);
      i++
    ) {
      const target = acknowledged.size + 100 + random() * 200
      await until('all servers', () => ready.size === ids.length)
      await until('acknowledged commands', () => acknowledged.size >= target)
      await faults[i % faults.length]!()
    }
    // A consumer takes one commit in each turn of its node, so it can lag while the clients run.
    workload.isRunning = false
    const names = [...acknowledged.keys()]
    await until('the consumer', () => {
      const handled = new Set(read(HANDLED).split('\n'))
      return names.every((name) => handled.has(name))
    })
    return { ...counts, leaders: read('leaders').length }
  },
  isTested: () => true,
}
