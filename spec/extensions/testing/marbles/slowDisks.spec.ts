import { map, mergeMap } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { ConfigError, type Save } from 'rxraft'
import { cluster, expectLeader, expectStream, slowDisks } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'

const virtual = () => new TestScheduler((actual, expected) => expect(actual).toEqual(expected))

const save = (digit: string): Save => ({
  type: 'save',
  sequence: Number(digit),
  term: 1,
  vote: undefined,
  batches: [],
})

describe('slowDisks', () => {
  it.each([
    ['delays only while the disk is slow', '---a-----h---', '-1--2------3', 'r1-----2---3'],
    ['leaves other disks fast', '             ---b---------', '-1--2------3', 'r1--2------3'],
    ['takes groups, and replaces them', '     -(ab)----b---', '--1-------2-', 'r----1----2-'],
    ['delays each request by itself', '       a------------', '-12---------', 'r---12------'],
    ['keeps the order when the disk heals', ' a-h----------', '-1-2--------', 'r---(12)----'],
  ])('slowDisks %s', (_, slow, requests, events) => {
    virtual().run(({ hot }) => {
      const disk = slowDisks(slow, 3)('a')
      const event$ = hot(requests).pipe(map(save), disk)
      expectStream(event$.pipe(map((it) => (it.type === 'saved' ? `${it.sequence}` : 'r')))).toBe(
        events,
      )
    })
  })

  it('a slow disk keeps its data over a restart, and loses the saves that wait', () => {
    virtual().run(({ hot }) => {
      const storage = slowDisks('--------------c------', 5)
      const propose$ = hot('     ---------------x-----')
      const crash$ = hot('       ------------------c--')
      const restart$ = hot('     -------------------c-')
      const loaded = '           0------------------1-'
      const servers = cluster(3, { storage, crash$, restart$ })
      propose$.subscribe((x) => servers.node('a').submit(x, { applied() {}, failed() {} }))
      const lastIndex$ = servers.watch('c', (node) =>
        node.trace$.pipe(
          mergeMap((trace) =>
            trace.type === 'step' && trace.step.events.some(({ type }) => type === 'restored')
              ? [`${trace.step.state.log.lastIndex}`]
              : [],
          ),
        ),
      )
      expectStream(lastIndex$).toBe(loaded)
      expectLeader(servers).toBe('-----------a---------')
      servers.connect(hot('30ms |'))
    })
  })

  it('slowDisks names the character that it cannot read, and refuses a negative time', () => {
    expect(() => slowDisks('--(a|b)', 3)).toThrow(`character 5 of slowDisks '--(a|b)' is "|"`)
    expect(() => slowDisks('a', -1)).toThrow(ConfigError)
  })
})
