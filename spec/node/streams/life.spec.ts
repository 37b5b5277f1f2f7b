// @module-tag search
import fc from 'fast-check'
import { merge, NEVER, noop, Subject, timer } from 'rxjs'
import { expect, it } from 'vitest'
import { nextLife, READING, type Life, type Situation } from '../../../node/streams/life.ts'
import { bank, collect } from './support.ts'

const RETRY_MS = 1_000

/** A consumer on one server, as the pure machine has it. Marks take no time. */
class Model {
  life: Life = READING
  /** The commits that wait, with the term of each. */
  readonly waiting: { readonly command: number; readonly term: number }[] = []
  readonly calls: number[] = []
  readonly handled: number[] = []
  term = 1
  /** The terms that have ended during an announced attempt at the first commit. */
  #deaths: number[] = []
  /** The terms whose leader has not said that it lives. */
  readonly #open = new Set([1])
  #isAnnounced = false
  #wasAnnounced = false

  /** Ends the work of the present phase, and goes on to one that waits for the outside. */
  finish(ok = true, isSkipped = false): void {
    this.life = nextLife(this.life, ok, this.#situation(isSkipped))
    const { phase } = this.life
    if (phase === 'handling') this.calls.push(this.waiting[0]!.command)
    else this.#isAnnounced = phase === 'announcing'
    if (phase === 'announcing') {
      this.#wasAnnounced = true
      this.#open.add(this.term)
    }
    if (phase === 'withdrawing') this.#open.delete(this.term)
    if (phase === 'handled') this.handled.push(this.drop())
    if (phase === 'reading') this.read()
    else if (phase === 'handled' || phase === 'announcing' || phase === 'withdrawing') this.finish()
  }

  read(): void {
    if (this.life.phase === 'reading' && this.waiting.length > 0) this.finish()
  }

  drop(): number {
    this.#deaths = []
    this.#wasAnnounced = false
    return this.waiting.shift()!.command
  }

  resume(): void {
    for (const term of this.#deaths.splice(0)) this.#open.delete(term)
  }

  restart(isDeath: boolean): void {
    if (isDeath && this.#isAnnounced) this.#deaths.push(this.term)
    if (!isDeath) this.#open.delete(this.term)
    this.#isAnnounced = this.#wasAnnounced = false
    this.#open.add(++this.term)
    this.life = READING
    this.read()
  }

  #situation(isSkipped: boolean): Situation {
    const since = this.waiting[0]?.term ?? this.term
    const silent = [...this.#open].filter((term) => term >= since && term < this.term)
    const deaths = this.#deaths.length
    const isSuspect =
      silent.length >= 2 || deaths > 0 || this.#wasAnnounced || !this.#open.has(this.term)
    return { isSkipped, deaths, isHeld: false, isSuspect, hasRival: false }
  }
}

const acts = fc.array(
  fc.oneof(
    fc.constantFrom('write', 'succeed', 'fail', 'rest', 'skip', 'resume', 'stop'),
    fc.constantFrom('crash', 'crash', 'crash', 'write', 'fail'),
  ),
  { minLength: 15, maxLength: 30 },
)

it('a consumer lives as its pure machine says, whatever its handler, its process and its operator do', () => {
  const phases = new Set<string>()
  const run = (script: readonly string[]): void => {
    const { servers, write, pass, restart } = bank({ ids: ['a'] })
    const model = new Model()
    const calls: number[] = []
    let inHand$ = new Subject<never>()
    let [last, index] = [0, 0]
    const handle = (commit: { readonly command: number; readonly index: number }) => {
      calls.push(commit.command)
      index = commit.index
      return (inHand$ = new Subject())
    }
    const handled = collect(
      servers.watch('a', (node) =>
        node.consume('mailer', handle, { after: 0, retryDelay: RETRY_MS }),
      ),
      ({ command }) => command,
    )
    for (const act of script) {
      const node = servers.node('a')
      const { phase, failures } = model.life
      if (act === 'write') {
        write([++last])
        model.waiting.push({ command: last, term: model.term })
        model.read()
      } else if ((act === 'succeed' || act === 'fail') && phase === 'handling') {
        if (act === 'fail') inHand$.error(new Error('no mail server'))
        else inHand$.complete()
        model.finish(act === 'succeed')
      } else if (act === 'rest' && phase === 'resting') {
        pass(RETRY_MS * 2 ** (failures - 1))
        model.finish()
      } else if (act === 'skip' && phase !== 'reading') {
        collect(node.resumeConsumer('mailer', { skip: index }))
        model.drop()
        model.finish(true, true)
      } else if (act === 'resume') {
        collect(node.resumeConsumer('mailer'))
        model.resume()
        if (phase === 'paused') model.finish()
      } else if (act === 'stop' || act === 'crash') {
        if (act === 'stop') void node.stop({ timeout: 20 })
        pass(20)
        restart('a')
        pass()
        model.restart(act === 'crash')
      }
      pass(10)
      phases.add(model.life.phase)
      expect([calls, handled]).toEqual([model.calls, model.handled])
      expect(servers.node('a').consumerStatus()).toMatchObject([
        { state: model.life.phase === 'paused' ? 'paused' : 'running', lag: model.waiting.length },
      ])
    }
    servers.stop()
  }
  fc.assert(fc.property(acts, run), { numRuns: 20 })
  expect([...phases].sort()).toEqual(['handling', 'paused', 'reading', 'resting'])
})

it('the pure machine calls no handler that is paused, held or skipped, and none unannounced that is suspect', () => {
  const flag = fc.boolean()
  const deaths = fc.nat(3)
  const situation = fc.record({
    isSkipped: flag,
    deaths,
    isHeld: flag,
    isSuspect: flag,
    hasRival: flag,
  })
  const run = (steps: readonly (readonly [boolean, Situation])[]): void => {
    let life = READING
    for (const [ok, now] of steps) {
      const { phase: before } = life
      life = nextLife(life, ok, now)
      const begins = life.phase === 'announcing' || life.phase === 'handling'
      if (begins) expect(now.isSkipped || now.isHeld).toBe(false)
      if (begins && before !== 'announcing') {
        expect(now.deaths).toBeLessThan(3)
        expect(life.phase).toBe(now.isSuspect && !now.hasRival ? 'announcing' : 'handling')
        expect(now.isSuspect && now.hasRival).toBe(false)
      }
      if (life.phase === 'handling' && before === 'announcing') expect(ok).toBe(true)
      if (life.phase === 'handled') expect([before, ok]).toEqual(['handling', true])
    }
  }
  fc.assert(fc.property(fc.array(fc.tuple(flag, situation), { minLength: 50 }), run))
})

it.each([
  ['is slow', 2_000, 0],
  ['is slow, at an older commit', 8_000, 2],
  ['hangs', Infinity, 0],
])('deaths pause the consumer that causes them, and not one that %s', (_, ms, elections) => {
  for (const names of [
    ['killer', 'mailer'],
    ['mailer', 'killer'],
  ]) {
    const { servers, clock, write, pass, crash, restart } = bank({ ids: ['a'] })
    let deaths = 0
    const kill = (): void => {
      deaths++
      crash('a')
      restart('a')
    }
    const handle = (name: string, command: number) => {
      if (name === 'mailer') return ms === Infinity ? NEVER : timer(ms, clock)
      if (command !== 13) return undefined
      clock.schedule(kill, 100)
      return NEVER
    }
    const consume = (name: string) =>
      servers.watch('a', (node) =>
        node.consume(name, ({ command }) => handle(name, command), { after: 0 }),
      )
    merge(...names.map(consume)).subscribe()
    for (let i = 0; i < elections; i++) {
      write([1])
      restart('a')
      pass()
    }
    write([13])
    pass(100_000)
    const states = servers.node('a').consumerStatus()
    expect(Object.fromEntries(states.map((it) => [it.name, [it.state, it.lag]]))).toEqual({
      killer: ['paused', 1],
      mailer: ['running', ms === Infinity ? 1 : 0],
    })
    expect(deaths).toBe(5)
  }
})

it('a leader that lives on with a promise that never settles counts as no death', () => {
  const { servers, write, run, pass } = bank()
  for (const id of servers.ids)
    collect(servers.node(id).consume('mailer', () => new Promise(noop), { after: 0 }))
  write([1])
  for (const [from, to] of ['ab', 'bc', 'ca', 'ab', 'bc']) run(servers.node(from!).transfer(to))
  pass(31_000)
  expect(servers.node('a').consumerStatus()).toMatchObject([{ state: 'running' }])
})
