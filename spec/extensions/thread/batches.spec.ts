// A consumer on a handle gets its commits in batches, and behaves as if it got them one by one.
import { noop, tap, throwError, timer } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { handleOf } from './inProcess.ts'

interface Command {
  n: number
}

type Handle = (commit: { readonly command: Command; readonly index: number }) => unknown

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i)

/** `a` leads, and has a backlog. */
function backlog(count: number) {
  const servers = new VirtualCluster<null, Command, unknown>()
  const { clock, pass } = servers
  const members = [...'abc']
  const machine = { initial: null, apply: (): [null, null] => [null, null] }
  for (const [i, id] of members.entries())
    servers.add(id, { members, machine, electionTimeout: [150, 300], random: () => i / 3 })
  members.forEach(servers.start)
  onTestFinished(servers.stop)
  const [a, b] = [...'ab'].map((id) => handleOf(servers.node(id), {}, (it) => clock.schedule(it)))
  pass(400)
  for (const n of upTo(count)) servers.node('a').submit({ n }, { applied: noop, failed: noop })
  pass(100)
  const consume = ({ node }: NonNullable<typeof a>, handle: Handle) =>
    node.consume('copy', handle as never, { after: 0, retryDelay: 1 })
  return { servers, a: a!, b: b!, consume }
}

it('a backlog crosses in few frames, and each commit is emitted unchanged before the next handler', () => {
  const { servers, a, consume } = backlog(1000)
  const seen: string[] = []
  const { frames } = a.toApplication
  consume(a, ({ command }) => (seen.push(`handles ${command.n}`), (command.n = -1))).subscribe(
    ({ command }) => seen.push(`emits ${(command as Command).n}`),
  )
  servers.pass(100)
  expect(seen).toEqual(upTo(1000).flatMap((n) => [`handles ${n}`, `emits ${n}`]))
  expect(a.toApplication.frames - frames).toBeLessThan(20)
})

interface Scene extends ReturnType<typeof backlog> {
  readonly again: () => void
}

it.each<[string, (scene: Scene) => unknown, number[]]>([
  ['a failure', () => throwError(() => new Error('again')), [10]],
  ['a new subscription', ({ servers, again }) => void servers.clock.schedule(again, 1), [10]],
  ['a transfer', ({ a }) => void a.node.transfer('b').subscribe(), [10]],
  ['a stop', ({ a }) => void a.node.stop(), []],
  ['a stop in the thread', ({ servers }) => void servers.node('a').stop(), []],
])(
  '%s within a batch skips no commit, and repeats at most the one in hand',
  async (_, event, repeated) => {
    const world = backlog(30)
    const { servers, a, b, consume } = world
    const begun: number[] = []
    const again = (): void => {
      first.unsubscribe()
      consume(a, handle).subscribe()
    }
    const handle: Handle = ({ command: { n } }) =>
      (begun.push(n) === 11 && event({ ...world, again })) || timer(20, servers.clock)
    const first = consume(a, handle).subscribe()
    consume(b, handle).subscribe()
    await servers.advance(2000, 10)
    expect(begun).toEqual([...upTo(30), ...repeated].sort((x, y) => x - y))
  },
)

it('a transfer that does not end holds the rest of a batch', () => {
  const { servers, a, consume } = backlog(30)
  const begun: number[] = []
  consume(a, ({ command }) => (begun.push(command.n), timer(10, servers.clock))).subscribe()
  servers.pass(5)
  servers.crash('b')
  a.node.transfer('b').subscribe({ error: noop })
  servers.pass(100)
  expect(begun).toEqual([0])
  servers.pass(2000)
  expect(begun).toEqual(upTo(30))
})

it('after the death of a leader, a batch gets no further ahead of the stored position than a node', () => {
  const { servers, b, consume } = backlog(200)
  servers.crash('a')
  let [handled, lead, stored] = [0, 0, 0]
  const indexes: number[] = []
  const onCommit = ({ index }: { index: number }): void => {
    indexes.push(index)
    stored = servers.node('b').consumerStatus()[0]?.position ?? 0
    lead = Math.max(lead, indexes.filter((it) => it > stored).length)
  }
  consume(b, onCommit)
    .pipe(tap(() => handled++))
    .subscribe()
  servers.pass(2000)
  expect([handled, lead]).toEqual([200, 32])
})
