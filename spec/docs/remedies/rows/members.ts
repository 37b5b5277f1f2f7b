import { filter, pipe } from 'rxjs'
import type { ChangeRefused, TransferFailed } from 'rxraft'
import { memory, memoryDisk } from 'rxraft/storage/memory'
import { expect } from 'vitest'
import { formatNotice } from '../../../../kv/explainError.ts'
import { outcomeOf, type Remedy } from '../remedy.ts'
import { running, Servers } from '../servers.ts'
import { hangingDisk } from './stalls.ts'

const refused = (s: Servers, plan: Parameters<Servers['change']>[0], at = 'a') =>
  s.fails<ChangeRefused>('change-refused', s.node(at).change(plan))

const stays = (s: Servers, to: string, at = 'a') =>
  s.fails<TransferFailed>('transfer-failed', s.node(at).transfer(to))

/** Removes `c`, and adds `d` with an empty disk. */
async function replace(s: Servers): Promise<void> {
  await s.change({ remove: ['c'] }, 'ab')
  s.start('d', { witnesses: [] })
  await s.change({ voters: ['d'] }, 'ab')
  await s.have(1, 'abd')
}

export const members: Remedy[] = [
  {
    title: 'the leader that a follower names changes the members, and transfers',
    advice: {
      'error change-refused': 'the reasons',
      'error transfer-failed': 'the next table',
      'change-refused notLeader': 'ask `error.leader`',
      'transfer-failed notLeader': 'Ask `leader`',
    },
    async follow() {
      const s = await running()
      const { leader } = await refused(s, { remove: ['c'] }, 'b')
      await s.done(s.node(leader!).change({ remove: ['c'] }))
      const failed = await stays(s, 'b', 'b')
      expect(await s.done(s.node(failed.leader!).transfer('b'))).toBe('b')
    },
  },
  {
    title: 'a change and a transfer succeed when the running change is done',
    advice: {
      'change-refused busy': 'try again',
      'transfer-failed busy': 'Try again when it is done',
    },
    async follow() {
      const s = await running()
      const first = s.node('a').promises.change({ voters: ['d'] })
      await refused(s, { remove: ['c'] })
      await stays(s, 'b')
      s.start('d')
      await s.done(first)
      await s.change({ remove: ['c'] })
      expect(await s.done(s.node('a').transfer('b'))).toBe('b')
    },
  },
  {
    title: 'a new leader accepts a change a moment later',
    advice: { 'change-refused early': 'Try again' },
    async follow() {
      const s = await running()
      s.start('abc')
      while (s.status('a').role !== 'leader') s.cluster.pass(1)
      await refused(s, { remove: ['c'] })
      await s.pass(100)
      await s.done(s.node('a').change({ remove: ['c'] }))
    },
  },
  {
    title: 'a change and a transfer that lack a server succeed once it runs',
    advice: {
      'change-refused quorum': 'start them',
      'transfer-failed nobody': 'Name another voter, or start it',
    },
    async follow() {
      const s = await running()
      s.crash('c')
      await s.pass(2_000)
      await stays(s, 'c')
      await s.done(s.node('a').transfer('b'))
      await s.pass(2_000)
      await refused(s, { remove: ['a'] }, 'b')
      s.start('c')
      await s.pass(500)
      await s.change({ remove: ['a'] })
      expect(await s.done(s.node('b').transfer('c'))).toBe('c')
    },
  },
  {
    title: 'a new voter that was too slow is promoted later',
    advice: { 'change-refused slow': 'promote it later' },
    async follow() {
      const s = await running()
      await refused(s, { voters: ['d'] })
      s.start('d')
      await s.pass(500)
      await s.change({ voters: ['d'] })
      expect(s.status('a').members.voters).toEqual([...'abcd'])
    },
  },
  {
    title: 'the next leader makes the change that its predecessor began',
    advice: { 'change-refused deposed': 'ask again' },
    async follow() {
      const s = await running()
      s.isolate('a')
      await refused(s, { voters: ['d'] })
      s.heal()
      s.start('d')
      await s.change({ voters: ['d'] })
      await s.have(1, 'abcd')
    },
  },
  {
    title: 'a change with an old index succeeds with the present one',
    advice: { 'change-refused conflict': 'read them again' },
    async follow() {
      const s = await running()
      const { index } = s.status('a').members
      await s.change({ learners: ['d'] })
      await refused(s, { remove: ['d'], expected: index })
      await s.change({ remove: ['d'], expected: s.status('a').members.index })
    },
  },
  {
    title: 'all voters but one can be removed',
    advice: { 'change-refused empty': 'keep one' },
    async follow() {
      const s = await running()
      await refused(s, { remove: [...'abc'] })
      await s.change({ remove: [...'bc'] })
      await s.have(1, 'a')
    },
  },
  {
    title: 'a second witness joins after another full server',
    advice: { 'change-refused full': 'add a full server first' },
    async follow() {
      const s = await running('ab', { witnesses: ['b'] })
      s.start('cd', { witnesses: [] })
      await refused(s, { witnesses: ['d'] })
      await s.change({ voters: ['c'] })
      await s.change({ witnesses: ['d'] })
      await s.have(1, 'ac')
    },
  },
  {
    title: 'a full server with a new id replaces a witness',
    advice: { 'change-refused witness': 'Remove it, and add a server with a new id' },
    async follow() {
      const s = await running('abc', { witnesses: ['c'] })
      await refused(s, { voters: ['c'] })
      await replace(s)
    },
  },
  {
    title: 'a server with a new id replaces a former witness',
    advice: {
      'error former-witness': 'Remove c from the members, and add a server with another id',
    },
    async follow() {
      const s = await running('abc', { witnesses: ['c'] })
      await s.change({ remove: ['c'] })
      void outcomeOf(() => s.node('a').promises.change({ learners: ['c'] }))
      await s.stopsWith('c', 'former-witness')
      await s.pass(100)
      await replace(s)
    },
  },
  {
    title: 'a transfer to a slow server succeeds when that has caught up',
    advice: { 'transfer-failed late': 'Try again when it has caught up' },
    async follow() {
      const { storage, works$ } = hangingDisk()
      const s = await running('abc', (id) => (id === 'c' ? { storage } : {}))
      works$.next(false)
      await s.apply('a')
      await stays(s, 'c')
      works$.next(true)
      await s.have(2, 'c')
      expect(await s.done(s.node('a').transfer('c'))).toBe('c')
    },
  },
  {
    title: 'a server with a new id replaces one whose disk was emptied',
    advice: {
      'error disk-lost': 'Remove c from the members, and add a server with another id',
      'trouble A disk that lost data': 'Replace',
    },
    async follow() {
      const s = await running()
      s.start('c', { storage: memory() })
      await s.stopsWith('c', 'disk-lost')
      await replace(s)
    },
  },
  {
    title: 'a server that is in no cluster gets a leader by the change that it names',
    advice: { 'notice no-leader': ['Add it at the leader', "change({ voters: ['d']"] },
    async follow() {
      const s = await running()
      s.start('d')
      await s.logs('d', 'no-leader')
      expect(formatNotice(s.notices('d', 'no-leader')[0]!)).toMatch(/with rxraft members add$/)
      await s.change({ voters: ['d'] })
      await s.have(1, 'd')
    },
  },
  {
    title: 'a removed server stops, and the others go on',
    advice: { 'notice removed': 'stop it' },
    async follow() {
      const s = await running()
      await s.change({ remove: ['c'] })
      await s.logs('c', 'removed')
      await s.stop('c')
      await s.have(1, 'ab')
    },
  },
  {
    title: 'a server that only the option `members` names joins by a change',
    advice: { 'notice members-ignored': 'To add d, change the members' },
    async follow() {
      const s = await running()
      s.start('c', { members: [...'abcd'] })
      await s.logs('c', 'members-ignored')
      s.start('d')
      await s.change({ voters: ['d'] })
      s.start('c')
      await s.have(1, 'abcd')
      expect(s.notices('c', 'members-ignored')).toEqual([])
    },
  },
  {
    title: 'a cluster that was to grow by a longer list grows by a change, with its data',
    advice: {
      'error unknown-members': 'Start a with the members that it has',
      'error second-cluster': 'Empty the directory of b, start it with `members: []`, and add it',
    },
    async follow() {
      const s = await running('a')
      s.start('abc', { members: [...'abc'] })
      await s.stopsWith('a', 'unknown-members')
      for (const id of 'bc') await s.stopsWith(id, 'second-cluster')
      s.start('a', { members: ['a'] })
      for (const id of 'bc') s.start(id, { members: [], storage: memory() })
      await s.change({ voters: [...'bc'] })
      await s.have(1, 'abc')
    },
  },
  {
    title: 'a server with the directory of another cluster joins with its own one',
    advice: { 'error outside-cluster': 'Give c its own directory' },
    async follow() {
      const [foreign, own] = [memoryDisk(), memoryDisk()]
      const other = await running('cde', (id) => (id === 'c' ? { storage: memory(foreign) } : {}))
      other.crash('cde')
      const s = await running('abc', (id) => (id === 'c' ? { storage: memory(own) } : {}))
      s.start('c', { storage: memory(foreign), members: [] })
      await s.stopsWith('c', 'outside-cluster')
      s.start('c', { storage: memory(own) })
      await s.have(1)
    },
  },
  {
    title: 'two servers that each began a cluster become one after a directory is emptied',
    advice: {
      'notice other-cluster': 'empty the directories of the other, and let its servers join',
    },
    async follow() {
      const s = await running('a')
      s.start('b', { members: ['b'] })
      await s.apply('b', 7)
      await s.change({ learners: ['b'] })
      await s.logs('b', 'other-cluster')
      s.start('b', { members: [], storage: memory() })
      await s.change({ voters: ['b'] })
      await s.have(1, 'ab')
    },
  },
  {
    title: 'a full server and a witness get a leader when the other full server starts',
    advice: { 'trouble a full server and a witness elect nobody': 'start the other full server' },
    async follow() {
      const s = await running('abc', { witnesses: ['c'] })
      s.crash('b')
      await s.apply('a')
      s.crash('a')
      s.start('b')
      await s.logs('b', 'no-leader')
      s.start('a')
      await s.have(2, 'ab')
    },
  },
  {
    title: 'servers that hear each other and elect nobody get a leader with the same `members`',
    advice: { 'notice no-leader': 'the same option `members`' },
    async follow() {
      const s = new Servers('ab', (id) => (id === 'b' ? { members: [] } : {}))
      s.start('ab')
      await s.logs('a', 'no-leader')
      s.start('b', { members: [...'ab'] })
      await s.have(0)
    },
  },
  {
    title: 'servers that do not hear each other elect a leader when the network works',
    advice: { 'notice no-leader': 'check the network between them' },
    async follow() {
      let isBroken = true
      const s: Servers = new Servers('abc', (id) => ({
        transport: pipe(
          s.cluster.join(id),
          filter(() => !isBroken),
        ),
      }))
      s.start('abc')
      await s.logs('a', 'no-leader')
      isBroken = false
      await s.have(0)
    },
  },
]
