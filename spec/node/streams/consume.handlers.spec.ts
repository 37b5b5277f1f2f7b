import { noop } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { bank, collect } from './support.ts'

/** A consumer of `a` whose handlers end when the test says so. */
function withHandlers() {
  const world = bank()
  const ends: (() => void)[] = []
  const handled$ = world.a.consume('mailer', () => new Promise<void>((end) => ends.push(end)), {
    after: 0,
  })
  const first = handled$.subscribe()
  world.write([1])
  const codes = () => world.notices.map(({ code }) => code)
  return {
    ...world,
    ends,
    handled$,
    first,
    codes,
    flow: (ms: number) => world.servers.advance(ms, 50),
  }
}

describe('a handler whose subscription has ended', () => {
  it('holds up the next one, which then repeats its commit', async () => {
    const { ends, handled$, first, flow } = withHandlers()
    first.unsubscribe()
    const handled = collect(handled$, ({ command }) => command)
    await flow(500)
    expect(ends).toHaveLength(1)
    ends[0]!()
    await flow(100)
    ends[1]!()
    await flow(100)
    expect(handled).toEqual([1])
  })

  it('does so for 30 s at most, and the log says so', () => {
    const { ends, handled$, first, pass, codes } = withHandlers()
    first.unsubscribe()
    handled$.subscribe()
    pass(29_900)
    expect([ends.length, codes().includes('consumer-overlaps')]).toEqual([1, false])
    pass(200)
    expect([ends.length, codes().includes('consumer-overlaps')]).toEqual([2, true])
  })

  it('holds up a stop, but not the leadership', async () => {
    const { a, servers, ends, first, flow, codes } = withHandlers()
    first.unsubscribe()
    let hasStopped = false
    void a.stop().then(() => (hasStopped = true))
    await flow(1000)
    expect(hasStopped).toBe(false)
    expect(collect(servers.node('b').leader$, (leader) => leader?.id)).not.toEqual(['a'])
    ends[0]!()
    await flow(500)
    expect([hasStopped, codes().includes('stop-cut-short')]).toEqual([true, false])
  })
})

it('a handler that subscribes again is not called from within itself', () => {
  const { a, write } = bank()
  const events: string[] = []
  const handled$ = a.consume(
    'mailer',
    () => {
      events.push('begin')
      if (events.length === 1) {
        first.unsubscribe()
        handled$.subscribe()
      }
      events.push('end')
    },
    { after: 0 },
  )
  const first = handled$.subscribe()
  write([1])
  expect(events).toEqual(['begin', 'end', 'begin', 'end'])
})

it('the next leader repeats the commit of a handler that has awaited the stop', async () => {
  const { a, servers, write, notices } = bank()
  a.consume('retire', async () => void (await a.stop({ timeout: 1000 })), { after: 0 }).subscribe()
  const next = ['b', 'c'].map((id) =>
    collect(servers.node(id).consume('retire', noop, { after: 0 })),
  )
  write([1])
  await servers.advance(2000, 50)
  expect(next.flat()).toMatchObject([{ command: 1 }])
  const warning = notices.find(({ code }) => code === 'stop-cut-short')
  expect(warning?.message).toMatch(/consumer "retire".*remove that await/)
})
