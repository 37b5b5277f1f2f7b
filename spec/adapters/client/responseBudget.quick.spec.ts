import { VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import { ResponseBudget } from '../../../adapters/client/serve/responseBudget.ts'

const MIB = 2 ** 20

/** A budget of 1 MiB, in which 16 responses may wait. */
function setUp() {
  const scheduler = new VirtualTimeScheduler()
  const budget = new ResponseBudget(scheduler, MIB)
  const newClient = () => {
    const client = {
      unsent: 0,
      state: 'waits',
      drop: () => void Object.assign(client, { unsent: 0, state: 'dropped' }),
    }
    return client
  }
  const respond = (bytes: number, client = newClient()) => {
    budget.waitForRoom(client).subscribe({
      next: () => {
        Object.assign(client, { unsent: client.unsent + bytes, state: 'reads' })
        budget.spend(client, bytes)
      },
      error: (error: unknown) => (client.state = (error as { code: string }).code),
    })
    return client
  }
  const runTo = (ms: number): void => {
    scheduler.maxFrames = ms
    scheduler.flush()
  }
  return { respond, runTo, scheduler }
}

const statesOf = (clients: readonly { state: string }[]) => clients.map(({ state }) => state)

it('responses wait in order until clients have read earlier ones, and too many are refused', () => {
  const { respond, runTo } = setUp()
  const clients = Array.from({ length: 19 }, () => respond(MIB / 2))
  const waiting = Array<string>(16).fill('waits')
  expect(statesOf(clients)).toEqual(['reads', 'reads', ...waiting, 'overloaded'])
  clients[0]!.unsent = 0
  runTo(100)
  expect(statesOf(clients.slice(2, 4))).toEqual(['reads', 'waits'])
})

it('a client that reads nothing is dropped after 5 s, but only while the memory is full', () => {
  const { respond, runTo } = setUp()
  const stalled = respond(MIB / 2)
  runTo(60_000)
  expect(stalled.state).toBe('reads')
  const [slow, next] = [respond(MIB / 2), respond(1)]
  runTo(60_100)
  expect(statesOf([stalled, slow, next])).toEqual(['dropped', 'reads', 'reads'])
})

it('one client cannot take the memory of others, and its response waits for 30 s at most', () => {
  const { respond, runTo } = setUp()
  const greedy = respond(MIB / 8)
  respond(MIB, greedy)
  expect([greedy.unsent, respond(1).state]).toEqual([MIB / 8, 'reads'])
  runTo(30_100)
  expect(greedy.state).toBe('overloaded')
})

it('no timer runs once everything is read', () => {
  const { respond, runTo, scheduler } = setUp()
  respond(1).unsent = 0
  runTo(100)
  expect(scheduler.actions).toEqual([])
})

it('each unread response counts with the memory of its write, however small it is', () => {
  const { respond } = setUp()
  const sleeper = respond(1)
  for (let i = 0; i < 200; i++) respond(1, sleeper)
  expect(sleeper.unsent).toBe(128)
})
