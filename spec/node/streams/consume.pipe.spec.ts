import { catchError, connectable, EMPTY, map, noop, retry, share, tap, type Observable } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { combine, ConsumerBehind, partsOf } from '../../../node/main.ts'
import { account, bank, collect, upTo } from './support.ts'
import { catchUp } from '../../support/standIn.ts'

type Commit = { readonly command: number }
type Commits = Observable<Commit>

const machine = combine({ account }, { main: 'account' })

describe.each(['node', 'part'])('a consumer of a %s that is behind', (owner) => {
  function behind() {
    const limits = { snapshotEntries: 3, snapshotTailBytes: 0, maxConsumerLagBytes: 1000 }
    const { a, write, pass, run } = bank({ ...limits, machine: machine as never })
    const source = owner === 'node' ? a : partsOf(a as never, machine).account
    const mailer$: Commits = source.consume('mailer', noop, { after: 0 })
    mailer$.subscribe().unsubscribe()
    write(upTo(12))
    pass()
    const resume = (): void => {
      pass()
      const [status] = a.consumerStatus()
      expect(status).toMatchObject({ state: 'behind' })
      run(a.resumeConsumer('mailer', { skip: status!.state === 'running' ? 0 : status!.blockedAt }))
      write([13])
    }
    return { mailer$, resume }
  }

  it.each<[string, (mailer$: Commits) => Commits]>([
    ['an empty pipe', (it) => it.pipe()],
    ['tap', (it) => it.pipe(tap(noop))],
    ['two pipes', (it) => it.pipe(map((commit) => commit)).pipe(tap(noop))],
    ['retries that run out', (it) => it.pipe(retry(2))],
  ])('waits for an operator behind %s', (_, pipe) => {
    const { mailer$, resume } = behind()
    const sent: number[] = []
    pipe(mailer$).subscribe(({ command }) => sent.push(command))
    resume()
    expect(sent.at(-1)).toBe(13)
  })

  it('waits for all subscribers of a shared pipe', () => {
    const { mailer$, resume } = behind()
    const shared$ = mailer$.pipe(share())
    const last = [0, 0]
    for (const i of last.keys()) shared$.subscribe(({ command }) => (last[i] = command))
    resume()
    expect(last).toEqual([13, 13])
  })

  it('gives its error to an operator or a callback that takes it', () => {
    const { mailer$ } = behind()
    const errors = collect(mailer$.pipe(tap(noop)))
    const caught = catchError((error: unknown) => (errors.push(error), EMPTY))
    mailer$.pipe(caught).subscribe()
    catchUp()
    mailer$.pipe(tap(noop)).pipe(caught).subscribe()
    catchUp()
    expect(errors).toEqual(Array(3).fill(expect.any(ConsumerBehind)))
  })
})

it('the pipe of a consumer returns what its operator makes', () => {
  const mailer$ = bank().a.consume('mailer', noop, { after: 0 })
  expect('connect' in mailer$.pipe((it) => connectable(it))).toBe(true)
})
