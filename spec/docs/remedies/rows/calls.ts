import { firstValueFrom, lastValueFrom } from 'rxjs'
import { defineMachine, msgpack, type Notice, type NoState, type NotLeader } from 'rxraft'
import { proposeWhenDue } from 'rxraft/operators'
import { memory } from 'rxraft/storage/memory'
import { expect, onTestFinished } from 'vitest'
import * as z from 'zod'
import { gotError, gotNotice, outcomeOf, type Remedy } from '../remedy.ts'
import { buggy, running, Servers, sum } from '../servers.ts'
import { raft } from '../../../support/standIn.ts'

const MIB = 1024 * 1024
const lengths = { initial: 0, apply: (_: number, text: string) => [0, text.length] as const }

export const calls: Remedy[] = [
  {
    title: 'a follower that refuses a proposal forwards it with `apply`, or with `forward`',
    advice: { 'error not-leader': ['Call `node.apply`', 'set the option `forward`'] },
    async follow() {
      const s = await running()
      const { leader } = await s.fails<NotLeader>('not-leader', s.node('b').propose(1))
      expect([leader, await s.apply('b')]).toEqual(['a', 2])
      s.start('b', { forward: true })
      await s.done(s.node('b').ready())
      expect(await s.done(s.node('b').propose(1))).toMatchObject({ result: 3 })
    },
  },
  {
    title: 'a call that times out without a leader succeeds once the named voters run',
    advice: {
      'error timeout': 'Outcome `none`: call again',
      'notice no-leader': ['missing b, c', 'Start them'],
    },
    async follow() {
      const s = await running()
      s.crash('bc')
      await s.logs('a', 'no-leader')
      expect(await s.fails('timeout', s.node('a').apply(1))).toMatchObject({ outcome: 'none' })
      s.start('bc')
      expect(await s.apply('a')).toBe(2)
    },
  },
  {
    title: 'a command with an unknown outcome is applied once by a second subscription',
    advice: { 'error timeout': 'Outcome `unknown`: see [retries]' },
    async follow() {
      const s = await running()
      s.isolate('a')
      const proposal$ = s.node('a').propose(10, { timeout: 100 })
      expect(await s.fails('timeout', proposal$)).toMatchObject({ outcome: 'unknown' })
      s.heal()
      expect(await s.done(proposal$)).toMatchObject({ result: 11 })
      await s.have(11)
    },
  },
  {
    title: 'an overloaded node takes a command when `drain$` emits',
    advice: { 'error overloaded': 'when `node.drain$` emits' },
    async follow() {
      const s = await running('abc', { maxOpenProposals: 2 })
      const node = s.node('a')
      const first = Promise.all([node.apply(1), node.apply(1)])
      const second = firstValueFrom(node.drain$).then(() => node.apply(1))
      await s.fails('overloaded', node.apply(1))
      await s.done(second)
      await s.done(first)
      await s.have(4)
    },
  },
  {
    title: 'an overloaded node takes a query when `drain$` emits',
    advice: { 'error overloaded': 'when `node.drain$` emits' },
    async follow() {
      const s = await running('abc', { maxOpenQueries: 1 })
      const node = s.node('a')
      const first = node.read(null)
      const second = firstValueFrom(node.drain$).then(() => node.read(null))
      await s.fails('overloaded', node.read(null))
      expect(await s.done(Promise.all([first, second]))).toEqual([1, 1])
    },
  },
  {
    title: 'a command that another leader has replaced takes effect once at the second call',
    advice: { 'error superseded': 'Call again' },
    async follow() {
      const s = await running()
      s.isolate('a')
      const replaced = outcomeOf(() => s.node('a').promises.propose(10, { timeout: 30_000 }))
      await s.apply('b')
      s.heal()
      gotError('superseded', await s.done(replaced))
      expect(await s.apply('a', 10)).toBe(12)
    },
  },
  {
    title: 'a command that a snapshot has overtaken is applied once by a second subscription',
    advice: { 'error overtaken': 'Subscribe to the same Observable again' },
    async follow() {
      const s = await running('abc', { forward: true, snapshotTailBytes: 0 })
      await s.done(s.node('a').propose(0))
      const proposal$ = s.node('a').propose(10, { timeout: 30_000 })
      const overtaken = lastValueFrom(proposal$).catch((error: unknown) => error)
      s.isolate('a')
      await s.apply('b')
      for (const id of 'bc') await s.done(s.node(id).snapshot())
      s.heal()
      gotError('overtaken', await s.done(overtaken))
      await s.done(proposal$)
      await s.have(12)
    },
  },
  {
    title: 'a command whose leader has not answered is applied once by a second subscription',
    advice: { 'error unanswered': 'Subscribe to the same Observable again' },
    async follow() {
      const s = await running('abc', { forward: true })
      await s.done(s.node('b').propose(1))
      const proposal$ = s.node('b').propose(10)
      s.crash('a')
      await s.fails('unanswered', proposal$)
      await s.leader('bc')
      await s.done(proposal$)
      await s.have(12, 'bc')
    },
  },
  {
    title: 'after its session has expired, a caller reads the state and proposes anew',
    advice: { 'error session-expired': 'read the state before you propose the command anew' },
    async follow() {
      const s = await running('abc', { maxSessions: 1 })
      const { promises } = s.node('a')
      const request = { session: await s.done(promises.session()), sequence: 0 }
      await s.done(promises.session())
      const expired = await s.fails('session-expired', promises.propose(10, { request }))
      expect([expired.outcome, await s.read('a')]).toEqual(['unknown', 1])
      expect(await s.apply('a', 10)).toBe(11)
    },
  },
  {
    title: 'a command that throws succeeds with a corrected command or machine',
    advice: {
      'error command-failed': 'Correct the command, or the state machine',
      'notice command-failed': '`apply` threw Error in',
    },
    async follow() {
      const s = await running('abc', { machine: buggy })
      await s.fails('command-failed', s.node('a').apply(13))
      await s.logs('a', 'command-failed')
      expect(await s.apply('a', 12)).toBe(13)
      await s.pass(200)
      s.start('abc', { machine: sum })
      await s.apply('a', 13)
      await s.have(26)
    },
  },
  {
    title: 'a command that its schema refuses succeeds with the named field corrected',
    advice: { 'error invalid-command': ['by: ', 'Correct the command'] },
    async follow() {
      const schema = z.object({ by: z.number() })
      const machine = defineMachine({
        initial: 0,
        commands: { add: { schema, apply: (total, { by }) => sum.apply(total, by) } },
      })
      const s = new Servers('a', () => ({ machine }))
      s.start('a')
      await s.fails('invalid-command', s.node('a').apply({ type: 'add', by: '1' }))
      expect(await s.apply('a', { type: 'add', by: 1 })).toBe(1)
    },
  },
  {
    title: 'a command that is too large passes in parts, or with a higher limit',
    advice: {
      'error command-too-large': [
        'Split the command',
        'raise `maxCommandBytes` and `maxAppendBytes`',
      ],
    },
    async follow() {
      const s = await running('abc', { machine: lengths })
      await s.fails('command-too-large', s.node('b').apply('x'.repeat(1.5 * MIB)))
      expect(await s.apply('b', 'x'.repeat(0.75 * MIB))).toBe(0.75 * MIB)
      s.start('abc', { maxCommandBytes: 2 * MIB, maxAppendBytes: 2 * MIB })
      expect(await s.apply('b', 'x'.repeat(1.5 * MIB))).toBe(1.5 * MIB)
    },
  },
  {
    title: 'a command with a function passes as plain data',
    advice: { 'error not-replicable': 'plain data' },
    async follow() {
      const s = await running('a')
      await s.fails(
        'not-replicable',
        s.node('a').apply(() => 1),
      )
      expect(await s.apply('a', 1)).toBe(2)
    },
  },
  {
    title: 'a command that the codec cannot decode passes with a codec that can',
    advice: { 'error undecodable': 'Give every server a codec' },
    async follow() {
      const whole = msgpack()
      const decode = (bytes: Uint8Array) => {
        if (whole.decode(bytes) === 13) throw new Error('an old format')
        return whole.decode(bytes)
      }
      const s = await running('abc', { codec: { ...whole, decode } })
      await s.fails('undecodable', s.node('a').apply(13))
      await s.pass(200)
      s.start('abc', { codec: whole })
      await s.apply('a', 13)
      await s.have(14)
    },
  },
  {
    title: 'a server that has just started answers later, and another one at once',
    advice: { 'error not-caught-up': 'Ask again, or ask another server' },
    async follow() {
      const s = await running()
      const ask = (id: string) => s.node(id).read(null, { consistency: 'stale' })
      s.isolate('c')
      s.start('c')
      await s.fails('not-caught-up', ask('c'))
      expect(await s.done(ask('b'))).toBe(1)
      s.heal()
      await s.pass(500)
      expect(await s.done(ask('c'))).toBe(1)
    },
  },
  {
    title: 'a witness names a server that answers',
    advice: { 'error no-state': 'ask a' },
    async follow() {
      const s = await running('abc', { witnesses: ['c'] })
      const { leader } = await s.fails<NoState>('no-state', s.node('c').read(null))
      expect(await s.read(leader!)).toBe(1)
    },
  },
  {
    title: '`follow` continues where the log is compacted',
    advice: { 'error compacted': '`follow`' },
    async follow() {
      const s = await running('a', { snapshotTailBytes: 0 })
      const node = s.node('a')
      await s.done(node.snapshot())
      gotError('compacted', await outcomeOf(() => node.history(1)))
      const events: unknown[] = []
      node.follow({ after: 0 }).subscribe((event) => events.push(event))
      await s.until(() => events.length)
      await s.apply('a', 5)
      await s.until(() => events.length > 1)
      expect(events).toMatchObject([{ state: 1 }, { command: 5 }])
    },
  },
  {
    title: 'a node that was never started works after `connect()`',
    advice: { 'error not-connected': 'connect()', 'notice not-connected': 'call its connect()' },
    async follow() {
      const s = new Servers('')
      const notices: Notice[] = []
      const time = { scheduler: s.cluster.clock, turnScheduler: s.cluster.clock }
      const node = raft({
        id: 'a',
        machine: sum,
        log: (it) => notices.push(it),
        storage: memory(),
        ...time,
      })
      await s.fails('not-connected', node.apply(1))
      node.transfer().subscribe({ error: () => undefined })
      gotNotice(await s.until(() => notices.find(({ code }) => code === 'not-connected')))
      const connection = node.connect()
      onTestFinished(() => connection.unsubscribe())
      expect(await s.done(node.apply(1))).toBe(1)
    },
  },
  {
    title: 'another server or a new node answers in place of a stopped one',
    advice: {
      'error stopped': 'Make a new node, or ask another server',
      'notice stopped': 'create another one with raft()',
    },
    async follow() {
      const s = await running()
      await s.stop('a')
      await s.fails('stopped', s.node('a').apply(1))
      s.node('a').connect()
      await s.logs('a', 'stopped')
      await s.have(1, 'b')
      s.start('a')
      await s.have(1)
    },
  },
  {
    title: 'a due command that keeps failing is applied once its code is corrected',
    advice: { 'notice due-work-failed': 'Deploy corrected code' },
    async follow() {
      const s = await running('a', { machine: buggy })
      const propose = (command: number) =>
        s
          .node('a')
          .select((total) => (total === 1 ? 0 : undefined))
          .pipe(proposeWhenDue(s.node('a'), command))
      propose(13).subscribe()
      await s.logs('a', 'due-work-failed')
      s.start('a')
      expect(await s.done(firstValueFrom(propose(12)))).toBe(13)
    },
  },
  {
    title: 'an option is accepted with the value that the error expects',
    advice: { 'error config': "it should be a non-empty string, such as 'a'" },
    async follow() {
      gotError('config', await outcomeOf(() => raft({ id: '', machine: sum, storage: memory() })))
      const node = raft({ id: 'a', machine: sum, storage: memory() })
      expect(await firstValueFrom(node.status$)).toMatchObject({ id: 'a' })
    },
  },
]
