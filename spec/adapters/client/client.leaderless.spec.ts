import { BehaviorSubject, filter, firstValueFrom, lastValueFrom, VirtualTimeScheduler } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../../tools/rig/ports.ts'
import { connect } from '../../../adapters/client.ts'
import { serveClients } from '../../../adapters/client/server.ts'
import type { Leader } from '../../../lib/types/node.ts'
import { journal } from '../../node/scenarios/support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { raft } from '../../support/standIn.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'
import { memory } from 'rxraft/storage/memory'

/** A server with a fake node, whose leader comes from `leader$` and whose log holds these words. */
async function serve(listen: string, ...words: readonly string[]) {
  // Equal random numbers give all these servers the identity of one cluster.
  const node = raft({ id: 'a', machine: journal, random: () => 0.5, storage: memory() })
  const leader$ = new BehaviorSubject<Leader | undefined>(undefined)
  const clock = new VirtualTimeScheduler()
  let address: string | undefined
  const options = { cluster: 'shop', listen, scheduler: clock }
  const serving = serveClients({ ...node, leader$ }, { allow: ALLOW_ALL, ...options }).subscribe(
    ({ message }) => {
      address ??= /[\d.]+:\d+$/.exec(message)?.[0]
    },
  )
  const running = node.connect()
  onTestFinished(() => serving.unsubscribe())
  onTestFinished(() => running.unsubscribe())
  await firstValueFrom(node.leader$.pipe(filter((leader) => leader !== undefined)))
  for (const word of words) await lastValueFrom(node.propose(word))
  return { address: await eventually(() => address), leader$, clock }
}

it('a watch moves to another server when its own has known no leader for 5 s', async () => {
  const [port] = await freePorts(1)
  const cutOff = await serve('127.0.0.1:0', 'x')
  const servers = [cutOff.address, `127.0.0.1:${port}`]
  const client = connect({ servers, cluster: 'shop', machine: journal })
  onTestFinished(() => client.close())
  const seen: string[] = []
  client.commits(1).subscribe(({ command }) => seen.push(command))
  await eventually(() => seen.length > 0 || undefined)
  const healthy = await serve(servers[1]!, 'x', 'y')
  healthy.leader$.next({ id: 'b', term: 1 })
  // Less than the time after which the client is disconnected.
  cutOff.clock.maxFrames = 5000
  cutOff.clock.flush()
  await eventually(() => seen.length > 1 || undefined)
  expect(seen).toEqual(['x', 'y'])
})
