import { delay, interval, of, take } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { ServerClock } from '../../../tools/simulator/time/serverClock.ts'

function said(world: VirtualClock): { log: string[]; say: (what: string) => () => void } {
  const log: string[] = []
  return { log, say: (what) => () => log.push(`${what} ${world.now()}`) }
}

describe('the virtual clock', () => {
  it('the virtual clock is a scheduler for every operator', () => {
    const clock = new VirtualClock()
    const heard: [number, number][] = []
    interval(10, clock)
      .pipe(take(3))
      .subscribe((i) => heard.push([clock.now(), i]))
    of(7)
      .pipe(delay(15, clock))
      .subscribe((i) => heard.push([clock.now(), i]))
    clock.runUntil(25)
    expect(heard).toEqual([
      [10, 0],
      [15, 7],
      [20, 1],
    ])
    clock.runUntil(100)
    expect(heard.at(-1)).toEqual([30, 2])
    expect(clock.now()).toBe(100)
  })

  it('work without a delay runs at the same instant, after everything that is due', () => {
    const clock = new VirtualClock()
    const { log, say } = said(clock)
    clock.at(5, () => {
      clock.schedule(say('end of turn'))
      say('first')()
    })
    clock.at(5, say('second'))
    clock.runUntil(5)
    expect(log).toEqual(['first 5', 'second 5', 'end of turn 5'])
  })

  it('the virtual clock throws after too many events', () => {
    const clock = new VirtualClock()
    const { log, say } = said(clock)
    for (const at of [1, 2, 3]) clock.at(at, say('event'))
    clock.limit(2)
    expect(() => clock.runUntil(10)).toThrow('too many events until 3 ms')
    expect(log).toEqual(['event 1', 'event 2'])
  })

  it('the virtual clock does not run cancelled work', () => {
    const clock = new VirtualClock()
    const { log, say } = said(clock)
    const action = clock.schedule(say('never'), 5)
    clock.schedule(() => action.unsubscribe(), 5)
    const earlier = clock.schedule(say('never'), 6)
    clock.schedule(() => earlier.unsubscribe(), 4)
    clock.runUntil(10)
    expect(log).toEqual(['never 5'])
  })
})

describe('an endless instant', () => {
  it('the virtual clock throws if the events of one instant never end', () => {
    const clock = new VirtualClock()
    clock.schedule(function () {
      this.schedule()
    }, 5)
    expect(() => clock.runUntil(10)).toThrow('the events at 5 ms never end')
  })
})

describe("a server's clock", () => {
  it('a paused server gets its overdue timers first when it resumes, then its messages', () => {
    const world = new VirtualClock()
    const server = new ServerClock(world)
    const { log, say } = said(world)
    server.schedule(say('before'), 5)
    server.schedule(() => {
      say('timer')()
      server.schedule(say('end of turn'))
    }, 20)
    server.schedule(say('another'), 30)
    server.schedule(say('after'), 60)
    world.at(10, () => server.pause())
    world.at(15, () => server.deliver(say('mail')))
    world.at(50, () => server.resume())
    world.runUntil(100)
    const overdue = ['timer 50', 'end of turn 50', 'another 50.001', 'mail 50.002']
    expect(log).toEqual(['before 5', ...overdue, 'after 60'])
  })

  it('a timer that is cancelled while the server is paused never fires', () => {
    const world = new VirtualClock()
    const server = new ServerClock(world)
    const { log, say } = said(world)
    const timer = server.schedule(say('timer'), 20)
    server.pause()
    world.runUntil(30)
    timer.unsubscribe()
    server.resume()
    world.runUntil(100)
    expect(log).toEqual([])
  })

  it('timers fire at once when the clock jumps past them', () => {
    const world = new VirtualClock()
    const server = new ServerClock(world)
    const { log, say } = said(world)
    server.schedule(say('near'), 20)
    server.schedule(say('far'), 200)
    world.at(10, () => server.jump(100))
    world.runUntil(10)
    expect(server.now()).toBe(110)
    expect(log).toEqual(['near 10'])
    world.runUntil(300)
    expect(log).toEqual(['near 10', 'far 100'])
  })

  it("a server's clock runs fast or slow, and never back", () => {
    const world = new VirtualClock()
    const server = new ServerClock(world)
    const { log, say } = said(world)
    server.schedule(say('timer'), 100)
    world.at(20, () => server.drift(2))
    world.at(40, () => server.drift(0.5))
    world.runUntil(20)
    expect(server.now()).toBe(20)
    world.runUntil(40)
    expect(server.now()).toBe(60)
    world.runUntil(1000)
    expect(log).toEqual(['timer 120'])
  })

  it("a server's clock knows when it showed a certain time", () => {
    const world = new VirtualClock()
    const server = new ServerClock(world)
    world.at(20, () => server.drift(2))
    world.at(40, () => server.jump(100))
    world.at(50, () => server.drift(0.5))
    world.runUntil(60)
    expect(server.now()).toBe(185)
    const shown = [-5, 10, 20, 40, 60, 61, 160, 170, 180, 185, 200]
    const when = [0, 10, 20, 30, 40, 40, 40, 45, 50, 60, 60]
    expect(shown.map((ms) => server.when(ms))).toEqual(when)
  })

  it('a dead process receives no timers or messages', () => {
    const world = new VirtualClock()
    const server = new ServerClock(world)
    const { log, say } = said(world)
    server.schedule(say('timer'), 20)
    server.pause()
    server.deliver(say('mail'))
    server.clear()
    world.runUntil(100)
    expect(log).toEqual([])
    expect(server.isPaused).toBe(false)
  })
})
