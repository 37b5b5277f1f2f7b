import { merge, Subject } from 'rxjs'
import { raft, type Notice } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { network } from 'rxraft/transport/memory'
import { expect, it, onTestFinished } from 'vitest'

const machine = { initial: 0, apply: (sum: number) => [sum, sum] as const }

/** `a` and `b` of three members run. The test speaks for the transport of `a`. */
function withoutC() {
  const clock = new VirtualClock()
  const net = network({ scheduler: clock })
  const reported$ = new Subject<Notice>()
  const warnings: Notice[] = []
  const log = (notice: Notice) => void (notice.level === 'warn' && warnings.push(notice))
  const same = { members: [...'abc'], machine, scheduler: clock, turnScheduler: clock }
  const pace = { heartbeat: 250, electionTimeout: [500, 1_000] as const }
  const running = [
    raft({
      ...same,
      ...pace,
      id: 'a',
      storage: memory(),
      log,
      transport: (out) => merge(net.join('a')(out), reported$),
    }),
    raft({ ...same, ...pace, id: 'b', storage: memory(), log: false, transport: net.join('b') }),
  ].map((node) => node.connect())
  onTestFinished(() => running.forEach((it) => it.unsubscribe()))
  const pass = (ms: number) => clock.runUntil(clock.now() + ms)
  const report = (code: string, peer = 'c') =>
    reported$.next({ type: 'notice', source: 'transport', code, peer, message: 'ECONNREFUSED' })
  pass(3_000)
  return { warnings, pass, report }
}

it('a peer that restarts causes no warning', () => {
  const { warnings, pass, report } = withoutC()
  report('peer-disconnected')
  report('peer-unreachable')
  pass(14_000)
  report('peer-connected')
  pass(20_000)
  expect(warnings).toEqual([])
})

it.each(['peer-disconnected', 'peer-unreachable'])(
  'a member that stays away after %s causes one warning each time',
  (code) => {
    const { warnings, pass, report } = withoutC()
    for (const count of [1, 2]) {
      report(code)
      pass(14_000)
      report(code)
      expect(warnings).toHaveLength(count - 1)
      pass(2_000)
      expect(warnings).toHaveLength(count)
      pass(20_000)
      report('peer-connected')
    }
    const message =
      'no connection with c for 15 s (ECONNREFUSED). Start that server, or check the network to it'
    const warning = { code: 'peer-unreachable', peer: 'c', message }
    expect(warnings).toMatchObject([warning, warning])
  },
)

it('a server that is no member, or whose messages arrive, causes no warning', () => {
  const { warnings, pass, report } = withoutC()
  report('peer-disconnected', 'b')
  report('peer-disconnected', 'stranger')
  pass(20_000)
  expect(warnings).toEqual([])
})
