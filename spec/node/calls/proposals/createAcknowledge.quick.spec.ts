import { Subject, VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import type { Acknowledgement } from '../../../../lib/protocol/requests/acknowledgements.ts'
import { createAcknowledge } from '../../../../node/calls/proposals/createAcknowledge.ts'
import { RequestLog } from '../../machines/common/requestLog.ts'

function leader() {
  const log = new RequestLog((size) => 'x'.repeat(Number(size)))
  const [scheduler, ending$] = [new VirtualTimeScheduler(), new Subject<void>()]
  const sent: number[] = []
  const proposals = { acknowledge: ({ session }: Acknowledgement) => void sent.push(session) }
  const acknowledge = createAcknowledge(
    { proposals, ending$ },
    () => log.app.facts.sessions,
    scheduler,
  )
  const visit = (size: number): number => {
    const index = log.visit(String(size))
    acknowledge({ index, term: 1 }, 1)
    return index
  }
  return { log, ending$, visit, proposed: () => (scheduler.flush(), sent.splice(0)) }
}

it('acknowledgements enter the log together, once they free 64 KiB', () => {
  const { visit, proposed } = leader()
  const first = [visit(10), visit(40_000)]
  expect(proposed()).toEqual([])
  const second = [visit(40_000), visit(10)]
  expect(proposed()).toEqual([...first, ...second])
})

it('a client that goes on writing causes no entry', () => {
  const { log, visit, proposed } = leader()
  log.send(visit(100_000), 1, '100000', 1)
  expect(proposed()).toEqual([])
})

it('a node that has ended proposes no acknowledgement', () => {
  const { ending$, visit, proposed } = leader()
  visit(100_000)
  ending$.next()
  expect(proposed()).toEqual([])
})
