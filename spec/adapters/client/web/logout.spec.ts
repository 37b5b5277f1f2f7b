import { Subject, type Observable } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { raft } from 'rxraft'
import { serveClients } from 'rxraft/client/server'
import { serveWebSockets, type Caller } from 'rxraft/client/websocket'
import { memory } from 'rxraft/storage/memory'
import { PATHS, VirtualSite } from './virtualSite.ts'

const machine = { initial: 0, apply: (count: number) => [count + 1, null] as const }

it.each([serveClients, serveWebSockets])('%o needs allow, and shows the line to write', (serve) => {
  const node = raft({ id: 'a', machine, storage: memory() })
  expect(() => serve(node, { cluster: 'shop', listen: '127.0.0.1:0' } as never)).toThrow(
    'write allow: { command: () => true, query: () => true }',
  )
})

async function open(checkMs: number) {
  const users = new Map<string | undefined, string>([['first', 'bob']])
  const notes: string[] = []
  const grown$ = new Subject<void>()
  function check({ token }: Caller, topic: { user?: string | undefined } = {}) {
    const answer = (topic.user = users.get(token)) !== undefined || 'log in first'
    if (checkMs === 0) return answer
    return new Promise<true | string>((resolve) => site.clock.after(checkMs, () => resolve(answer)))
  }
  const watch = (topic: unknown) => {
    const { user } = topic as { user: string }
    const read = (from: number) => ({
      items: notes.map((it, i) => ({ index: i + 1, item: `${it} for ${user}` })).slice(from - 1),
      next: notes.length + 1,
    })
    return { from: 1, grown$, read }
  }
  const allow = {
    commits: check,
    watch: (topic: unknown, caller: Caller) => check(caller, topic as object),
  }
  const site = await VirtualSite.open(PATHS.ip_hash, { allow, watch }, 1, { machine })
  async function write(note: string, pause = 500): Promise<void> {
    await site.settle(site.running.get(site.leader)!.node.apply(note))
    notes.push(note)
    grown$.next()
    await site.pass(pause)
  }
  const login = { token: 'first' }
  const client = site.client({ token: () => login.token })
  const seen: string[] = []
  const follow = (events$: Observable<{ command?: unknown; item?: unknown }>) =>
    events$.subscribe({
      next: ({ command, item }) => seen.push(String(command ?? item)),
      error: (error: unknown) => seen.push((error as Error).name),
    })
  await site.pass(500)
  return { site, users, write, login, client, seen, follow }
}

describe.each([0, 100])('with a check of %i ms', (checkMs) => {
  describe.each(['commits', 'watch'] as const)('%s', (kind) => {
    const shown = (note: string) => (kind === 'watch' ? `${note} for bob` : note)
    async function following() {
      const rig = await open(checkMs)
      rig.follow(kind === 'watch' ? rig.client.watch({}) : rig.client.commits(1))
      await rig.site.pass(500)
      return rig
    }

    it('gets nothing that is written after a logout, not even during a check', async () => {
      const { users, write, seen } = await following()
      await write('before', 30)
      users.clear()
      await write('after')
      expect(seen).toEqual([shown('before'), 'InvalidRequest'])
    })

    it('goes on without a gap through each renewal of its token', async () => {
      const { users, write, seen, login } = await following()
      for (const token of ['second', 'third']) {
        users.clear()
        users.set((login.token = token), 'bob')
        await write(token, 2_000)
      }
      expect(seen).toEqual([shown('second'), shown('third')])
    })
  })

  it('a watch follows the topic that its latest check has written', async () => {
    const { site, users, write, client, seen, follow } = await open(checkMs)
    follow(client.watch({}))
    await site.pass(500)
    await write('one')
    users.set('first', 'guest')
    await write('two')
    await write('three')
    expect(seen).toEqual(['one for bob', 'two for guest', 'three for guest'])
  })
})
