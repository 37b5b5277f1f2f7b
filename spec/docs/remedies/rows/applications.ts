import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { MessageChannel } from 'node:worker_threads'
import { filter, firstValueFrom, Subject } from 'rxjs'
import { defineMachine, raft, type MembershipChange, type Notice } from 'rxraft'
import { admin } from 'rxraft/admin'
import { replica } from 'rxraft/replica'
import { memory } from 'rxraft/storage/memory'
import { port } from 'rxraft/transport/port'
import { tcp } from 'rxraft/transport/tcp'
import { expect, onTestFinished } from 'vitest'
import { freePorts } from '../../../../tools/rig/ports.ts'
import { headers, served, token, urlOf } from '../../../extensions/admin/support.ts'
import { ask } from '../../../kv/support.ts'
import { kept, newDirectory, places } from '../../../extensions/replica/support.ts'
import { eventually } from '../../../../tools/rig/eventually.ts'
import { filling } from '../../../../tools/sim/filling.ts'
import { pretendHeap } from '../../../support/pretendedHeap.ts'
import { copy, gotError, gotNotice, outcomeOf, type Remedy } from '../remedy.ts'
import { buggy, running, Servers, sum } from '../servers.ts'
import { headline, refusal, success, typed } from '../stores.ts'
import { fallBehind, FORGETFUL, mailing, pause } from './consumers.ts'
import { frozenCluster } from '../../../support/oldClusters.ts'

/** Gives each of these servers an `admin()`. Requests and commands go to the first. */
async function operated(s: Servers, ids = s.members) {
  const urls = await Promise.all([...ids].map((id) => urlOf(s.node(id))))
  const tokenFile = join(newDirectory(), 'token')
  writeFileSync(tokenFile, token, { mode: 0o600 })
  const { origin, pathname } = new URL(urls[0]!)
  const flags = `--servers ${urls[0]} --token-file ${tokenFile}`
  return {
    flags,
    rxraft: (line: string, exitCode?: number) => typed(`${line} ${flags}`, exitCode),
    request: (path: string, sent?: object) => () =>
      ask(origin, pathname + path, {
        headers,
        ...(sent && { method: 'POST', body: JSON.stringify(sent) }),
      }),
  }
}

/** The last server fails at a command that succeeds on the others, and is restarted with their code. */
async function differing(ids: string): Promise<Servers> {
  const last = ids.at(-1)!
  const s = await running(ids, (id) => ({ machine: id === last ? buggy : sum }), true)
  await s.apply('a', 13).catch(() => undefined)
  await s.logs(last, 'diverged')
  s.start(last, { machine: sum })
  await s.logs(last, 'diverged')
  return s
}

const BLOCKED = 'Working. … blocked.'
const ALONE = 'Healthy. This is the only server.'

export const applications: Remedy[] = [
  {
    title: 'a server that is short of memory takes rows again when some are deleted',
    advice: {
      'notice memory-high': 'Delete data',
      'notice memory-full': 'Delete data',
    },
    async follow() {
      let rows = 0
      pretendHeap(() => 30 + rows)
      const machine = defineMachine({
        initial: [] as string[],
        commands: {
          add: { grows: true, apply: (all) => [[...all, 'x'.repeat(2 ** 20)], all.length + 1] },
          clear: () => [[], 0],
        },
      })
      const notices: Notice[] = []
      const node = raft({
        id: 'a',
        machine,
        log: (notice) => notices.push(notice),
        storage: memory(),
      })
      const running = node.connect()
      onTestFinished(() => running.unsubscribe())
      const add = () => outcomeOf(async () => (rows = await node.apply({ type: 'add' })))
      const refusal = await eventually(() => add().then((it) => it instanceof Error && it))
      gotError('no-space', refusal)
      notices.forEach(gotNotice)
      rows = await node.apply({ type: 'clear' })
      await eventually(async () => (await add()) === 1)
    },
  },
  {
    title: 'a server that differs serves again after `rxraft compare` and `rxraft repair`',
    advice: {
      'headline Working. States differ.': 'Run rxraft compare, then rxraft repair',
      'http diverged': 'Ask another server',
      'trouble one server refuses': 'Repair it',
      'trouble States that differ': ['rxraft compare', 'rxraft repair c --from a'],
    },
    async follow() {
      const s = await differing('abc')
      const [{ flags, rxraft, request }, atC] = [await operated(s), await operated(s, 'c')]
      await headline(flags, 'Working. States differ.')
      await refusal('diverged', atC.request('/readyz'))
      await success(request('/readyz'))
      expect(await rxraft('compare', 1)).toMatch(/: a, b$/m)
      await rxraft('repair c --from a')
      await headline(flags, 'Healthy. … to spare.')
      await s.have(14)
    },
  },
  {
    title: 'two servers that differ serve again when one gets the state of the other',
    advice: { 'headline States differ': 'Choose the server whose state is right' },
    async follow() {
      const s = await differing('ab')
      const { flags, rxraft } = await operated(s)
      await headline(flags, 'States differ')
      await rxraft('repair b --from a')
      await headline(flags, 'Working. No server to spare.')
      await s.have(14)
    },
  },
  {
    title: 'a paused consumer goes on after the retry that `rxraft consumers` prints',
    advice: {
      [`headline ${BLOCKED}`]: 'run rxraft consumers',
      'trouble a consumer is stuck': 'Retry or skip',
    },
    async follow() {
      const s = await running('a', {}, true)
      await pause(s)
      s.start('a')
      const handled = mailing(s, 'a')
      const { flags, rxraft } = await operated(s)
      await headline(flags, BLOCKED)
      await rxraft(copy(/then run: rxraft (.*)/, await rxraft('consumers')))
      await s.until(() => handled.join() === '13,2')
      await headline(flags, ALONE)
    },
  },
  {
    title: 'a seal succeeds when the named server runs',
    advice: { 'http seal-blocked': 'Start b with the new release, and try again' },
    async follow() {
      const { storages } = await frozenCluster('0.6', 'counter', () => ({ machine: sum }))
      const s = new Servers('abc', (id) => ({ storage: storages.get(id)! }), true)
      s.start('ac')
      await s.apply('a')
      const { rxraft, request } = await operated(s, 'a')
      await refusal('seal-blocked', request('/seal', {}), 409)
      s.start('b')
      await s.have(1)
      expect(await rxraft('seal')).toContain('sealed the cluster')
    },
  },
  {
    title: 'a skip that goes too far succeeds with the index that `rxraft consumers` prints',
    advice: { 'http skip-too-far': 'Correct it, or force the skip' },
    async follow() {
      const s = await running('a', {}, true)
      const index = Number(copy(/skip: (\d+)/, await pause(s))) + 1
      const { rxraft, request } = await operated(s)
      await refusal('skip-too-far', request('/consumers/skip', { name: 'mailer', index }))
      await rxraft(copy(/for good: rxraft (.*)/, await rxraft('consumers')))
      await s.until(() => s.node('a').consumerStatus()[0]?.lag === 0)
    },
  },
  {
    title: 'a consumer that cannot be retried goes on after a skip',
    advice: { 'http consumer-behind': 'or skip them' },
    async follow() {
      const s = await running('a', FORGETFUL, true)
      await fallBehind(s)
      const handled = mailing(s, 'a')
      const { rxraft, request } = await operated(s)
      await refusal('consumer-behind', request('/consumers/retry', { name: 'mailer' }))
      await rxraft(copy(/for good: rxraft (.*)/, await rxraft('consumers')))
      await s.apply('a', 3)
      await s.until(() => handled.includes(3))
    },
  },
  {
    title: 'writes go on when the full disk has room',
    advice: { 'headline Disks full': ['Make room on one server', 'writes go on by themselves'] },
    async follow() {
      const isFull$ = new Subject<boolean>()
      const s = await running('a', { storage: filling(memory(), isFull$) }, true)
      const { flags } = await operated(s)
      isFull$.next(true)
      await headline(flags, 'Disks full')
      isFull$.next(false)
      await s.have(1)
      await headline(flags, ALONE)
    },
  },
  {
    title: 'a follower is ready when its full disk has room',
    advice: {
      'http behind': ['the disk is full or hangs', 'file descriptors'],
      'headline Working. No server to spare.': 'Make room on it',
      'trouble `/readyz` says `behind`': 'free space',
    },
    async follow() {
      const isFull$ = new Subject<boolean>()
      const storage = filling(memory(), isFull$)
      const s = await running('abc', (id) => (id === 'c' ? { storage } : {}), true)
      const { flags, request } = await operated(s, 'cab')
      isFull$.next(true)
      await s.leader('ab')
      await s.apply('a')
      await headline(flags, 'Working. No server to spare.', 'Make room')
      await refusal('behind', request('/readyz'))
      isFull$.next(false)
      await success(request('/readyz'))
    },
  },
  {
    title: '`admin()` gets its body before the code that has read it',
    advice: { 'http internal': ['`message` says why', 'put admin() before that code'] },
    async follow() {
      const handle = admin((await running('a', {}, true)).node('a'), { token })
      const after = await served((request, response) => {
        request.resume().on('end', () => handle(request, response))
      })
      const post = { method: 'POST', headers, body: JSON.stringify({ priorities: { a: 1 } }) }
      await refusal('internal', () => ask(after, '/members', post))
      const before = await served((request, response) =>
        handle(request, response, () => request.resume()),
      )
      await success(() => ask(before, '/members', post))
    },
  },
  {
    title: 'replicas that ran alone share their data with `discover`, and one new directory',
    advice: { 'trouble each replica runs alone': 'Set `discover`, and [keep one cluster]' },
    async follow() {
      const all = (await places(2)).map((it) => ({ ...it, machine: sum }))
      for (const options of all) {
        const alone = await kept(replica({ machine: sum, directory: options.directory }))
        await alone.apply(1)
        await alone.stop()
      }
      const [first, second] = await Promise.all(all.map((options) => kept(replica(options))))
      await firstValueFrom(first!.waiting$.pipe(filter((it) => it?.code === 'two-clusters')))
      await second!.stop()
      const renewed = await kept(replica({ ...all[1]!, directory: newDirectory() }))
      await renewed.ready()
      expect([await renewed.apply(1), await first!.apply(1)]).toEqual([2, 3])
    },
  },
  {
    title: 'a server that is in no cluster joins over TCP by the change that it names',
    advice: { 'notice no-leader': 'Add it at the leader' },
    async follow() {
      const [a, d] = (await freePorts(2)).map((it) => `127.0.0.1:${it}`) as [string, string]
      const over = (id: string, listen: string, peers = {}) => ({
        transport: tcp({ id, listen, peers, cluster: 'shop' }),
      })
      const s = await running('a', (id) => (id === 'a' ? over('a', a) : over('d', d)), true)
      s.start('d')
      const plan = copy(/change\((.*)\)/, await s.logs('d', 'no-leader')).replace('HOST:PORT', d)
      await s.change(runInNewContext(`(${plan})`) as MembershipChange)
      await s.have(1, 'ad')
    },
  },
  {
    title: 'servers on a port of their own get no invalid messages',
    advice: { 'notice bad-message': 'other code posts on the port' },
    async follow() {
      const linked = () => {
        const { port1, port2 } = new MessageChannel()
        onTestFinished(() => port1.close())
        const a = { transport: port({ id: 'a', peers: { b: port1 } }) }
        return { port2, a, b: { transport: port({ id: 'b', peers: { a: port2 } }) } }
      }
      const [shared, own] = [linked(), linked()]
      const s = await running('ab', (id) => (id === 'a' ? shared.a : shared.b), true)
      shared.port2.postMessage('hello')
      await s.logs('a', 'bad-message')
      s.start('a', own.a)
      s.start('b', own.b)
      shared.port2.postMessage('hello')
      await s.have(1)
      expect(s.notices('a', 'bad-message')).toEqual([])
    },
  },
]
