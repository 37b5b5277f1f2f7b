import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { compile } from '../../tools/rig/bundle.ts'
import { Child } from '../../tools/rig/child.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { LONG, longUnless } from '../support/releaseTier.ts'
import type { Settings } from './sickServer/server.ts'

const directory = temporaryDirectories()

const WAYS = {
  discover: { isSameHost: false, inThread: false },
  sameHost: { isSameHost: true, inThread: false },
  'a thread': { isSameHost: false, inThread: true },
  'sameHost and a thread': { isSameHost: true, inThread: true },
}

type Way = keyof typeof WAYS
type Role = 'leader' | 'follower'

/** Each way and role gets a leak, a hang, and a bad job with this ending. */
const ROWS: readonly (readonly [Way, Role, Settings['ending']])[] = [
  ['sameHost and a thread', 'follower', 'an error in a timer'],
  ['sameHost and a thread', 'leader', 'process.exit'],
  ['sameHost', 'follower', 'process.exit'],
  ['sameHost', 'leader', 'an unhandled rejection'],
  ['discover', 'follower', 'a full heap'],
  ['discover', 'leader', 'process.exit'],
  ['a thread', 'follower', 'an unhandled rejection'],
  ['a thread', 'leader', 'a signal'],
]

/** Rejects if the process ends first. */
const answerOf = (server: Child): Promise<unknown> =>
  Promise.race([
    once(server.process, 'message').then(([answer]: unknown[]) => answer),
    server.exited.then(() => Promise.reject(new Error(`it has ended: ${server.output()}`))),
  ])

const ask = (server: Child, order: string) => (server.process.send(order), answerOf(server))

async function start(way: Way, ending: Settings['ending']): Promise<Child[]> {
  const { isSameHost, inThread } = WAYS[way]
  const program = compile(fileURLToPath(new URL('sickServer/server.ts', import.meta.url)), {
    rxraft: 'sources',
  })
  const shared = { directory: directory(), sameHost: true }
  const discover = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const secret = 'a secret that only this spec uses'
  const servers = discover.map((listen) => {
    const options = isSameHost
      ? shared
      : { directory: directory(), discover, listen, secret, bootstrap: { until: '2999-01-01' } }
    // These endings run no code, so the others cannot tell them from a lost host.
    const isSilent = ending === 'a signal' || ending === 'a full heap'
    const work = isSilent ? ({ protectMajority: 'always' } as const) : {}
    const settings: Settings = { options, inThread, ending, work }
    return new Child(
      process.execPath,
      ['--expose-gc', '--max-old-space-size=64', program, JSON.stringify(settings)],
      {
        stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      },
    )
  })
  onTestFinished(async () => {
    await Promise.all(servers.map((it) => (it.signal('SIGKILL'), it.exited)))
  })
  await Promise.all(servers.map(answerOf))
  return servers
}

async function sickAndOthers(way: Way, role: Role, ending: Settings['ending']) {
  const servers = await start(way, ending)
  const sick = await eventually(async () => {
    const roles = await Promise.all(servers.map((it) => ask(it, 'role')))
    return roles.includes('leader') ? servers[roles.indexOf(role)] : undefined
  }, `a ${role}`)
  return [sick, servers.filter((it) => it !== sick)] as const
}

async function expectJobs(others: readonly Child[]): Promise<void> {
  for (const server of others) await ask(server, 'work')
  for (const server of [...others, ...others]) expect(await ask(server, 'good')).toBe('good')
}

for (const [i, [way, role, ending]] of ROWS.entries()) {
  describe(`with ${way}, the others go on with jobs if a ${role}`, () => {
    it(`is ended by a job with ${ending}`, longUnless(i === 0), async () => {
      const [sick, others] = await sickAndOthers(way, role, ending)
      await ask(sick, 'work')
      await ask(sick, 'good')
      await ask(others[0]!, 'bad')
      await sick.exited
      await eventually(async () => (await ask(others[0]!, 'waiting')) === 1, 'the interrupted job')

      // A worker that wants the interrupted job takes it before any newer one.
      await expectJobs(others)
      expect(await ask(others[0]!, 'waiting')).toBe(1)
    })

    it('has a leak', LONG, async () => {
      const [sick, others] = await sickAndOthers(way, role, ending)
      await ask(sick, 'leak')
      // A thread has a heap of its own, which the application does not fill.
      if (!WAYS[way].inThread) {
        await eventually(() => sick.stderr.includes('is full'), 'the warning')
        expect(sick.stderr).toMatch(/the application's own objects take the rest/)
        await eventually(async () => (await ask(sick, 'role')) === 'follower', 'a transfer')
      }
      await expectJobs(others)
      expect(sick.isRunning).toBe(true)
    })

    it('hangs', LONG, async () => {
      const [sick, others] = await sickAndOthers(way, role, ending)
      await ask(sick, 'work')
      await ask(sick, 'hang')
      await expectJobs(others)
    })
  })
}
