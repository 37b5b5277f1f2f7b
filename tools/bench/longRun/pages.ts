import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'rxraft/client'
import { WebSocket } from 'ws'
import type { Ledger } from './ledger.ts'
import { machine } from './machine.ts'
import { CLUSTER, userOf, WRITES_PER_PAGE } from './workload.ts'

const OPEN_PAGES = 40

/** The mean time between two writes of a page. All pages together write 20 times a second. */
const PAUSE_MS = 2_000

const TEXT = 'x'.repeat(64)

/** Replaces each page that closes, until `isDone`. So a slow host gets fewer pages, and none pile up. */
export async function runPages(
  ports: readonly number[],
  pace: number,
  ledger: Ledger,
  isDone: (pages: number) => boolean,
) {
  let pages = 0
  const visitors = Array.from({ length: OPEN_PAGES }, async () => {
    while (!isDone(pages)) {
      const url = `ws://127.0.0.1:${ports[pages % ports.length]}/clients`
      await visit(url, WRITES_PER_PAGE * pages++, PAUSE_MS / pace, ledger)
    }
  })
  await Promise.all(visitors)
}

async function visit(url: string, first: number, pause: number, ledger: Ledger): Promise<void> {
  const client = connect({ servers: [url], cluster: CLUSTER, machine, WebSocket })
  client
    .liveQuery({ type: 'mine', user: userOf(first) })
    .subscribe({ error: (error: unknown) => ledger.onViewError(error) })
  for (let write = first; write < first + WRITES_PER_PAGE; write++) {
    const saved = client.apply({ type: 'save', write, text: TEXT })
    await Promise.all([ledger.onWrite(write, saved), sleep(2 * pause * Math.random())])
  }
  client.close()
}
