// Which servers leave suspects alone, if only the leader has a connection with each. sickServer.spec.ts has real processes.
import { filter, merge, Subject } from 'rxjs'
import type { Notice, Transport } from 'rxraft'
import { expect, it, onTestFinished } from 'vitest'
import { risks, type Risk } from '../../../extensions/coordination/server/majority.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

/** `a` leads. */
function star(voters: string, learners = '') {
  const servers = new VirtualCluster<null, unknown, unknown>()
  const ids = [...voters, ...learners]
  const machine = { initial: null, apply: (): [null, null] => [null, null] }
  const notices = new Map(ids.map((id) => [id, new Subject<Notice>()]))
  const latest = new Map<string, Risk>()
  const notify = (id: string, code: string, peer: string): void =>
    notices.get(id)!.next({ type: 'notice', source: 'transport', code, message: '', peer })
  const start = (id: string): void => {
    const inner = servers.join(id)
    const transport: Transport = (outbound) => merge(inner(outbound), notices.get(id)!)
    const members = voters.includes(id) ? [...voters] : []
    const random = () => ids.indexOf(id) / ids.length
    const node = servers.restart(id, { members, machine, transport, random })
    latest.delete(id)
    const notices$ = node.trace$.pipe(filter((it) => it.type === 'notice'))
    risks(node, notices$).subscribe((risk) => latest.set(id, risk))
  }
  const connect = (id: string): void => {
    notify('a', 'peer-connected', id)
    notify(id, 'peer-connected', 'a')
  }
  const change = (plan: { voters?: string[]; learners?: string[] }): void => {
    servers.node('a').change(plan).subscribe()
    servers.pass(500)
  }
  ids.forEach(start)
  onTestFinished(servers.stop)
  servers.pass(1)
  ids.slice(1).forEach(connect)
  servers.pass(2000)
  if (learners !== '') change({ learners: [...learners] })
  return {
    servers,
    change,
    end(id: string, reason: Risk): void {
      servers.crash(id)
      latest.delete(id)
      if (reason === 'crashed') notify('a', 'peer-crashed', id)
      notify('a', 'peer-disconnected', id)
      servers.pass(10)
    },
    restart(id: string): void {
      start(id)
      servers.pass(1)
      connect(id)
      servers.pass(500)
    },
    at: (risk: Risk): string => ids.filter((id) => latest.get(id) === risk).join(''),
  }
}

it.each([
  ['abc', '', 'c', 'ab'],
  ['abc', 'd', 'c', 'ab'],
  ['abc', 'd', 'd', ''],
  ['abcde', '', 'e', ''],
  ['abcde', '', 'de', 'abc'],
  ['a', 'b', 'b', 'a'],
])(
  'with the voters %j and the learners %j, the end of %j is a risk for %j until they are back',
  (voters, learners, ended, wary) => {
    for (const reason of ['crashed', 'away'] as const) {
      const { end, restart, at } = star(voters, learners)
      for (const id of ended) end(id, reason)
      expect(at(reason)).toBe(wary)
      for (const id of ended) restart(id)
      expect(at(reason)).toBe('')
    }
  },
)

it('a voter that starts after a crash hears of it', () => {
  const { end, restart, at } = star('abcde')
  for (const id of 'de') end(id, 'crashed')
  end('c', 'away')
  restart('c')
  expect(at('crashed')).toBe('abc')
})

it('a cluster that has shrunk after a crash keeps the risk until it has a spare voter again', () => {
  const { end, restart, change, at } = star('abc')
  end('c', 'crashed')
  change({ learners: ['b', 'c'] })
  expect(at('crashed')).toBe('ab')
  restart('c')
  expect(at('crashed')).toBe('ab')
  change({ voters: ['b', 'c'] })
  expect(at('crashed')).toBe('')
})

it('each crash is a risk for its own 5 minutes', () => {
  const { servers, end, at } = star('a', 'bc')
  end('b', 'crashed')
  servers.pass(300_000)
  expect(at('crashed')).toBe('')
  end('c', 'crashed')
  expect(at('crashed')).toBe('a')
})
