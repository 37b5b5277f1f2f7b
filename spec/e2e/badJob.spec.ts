import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { compile } from '../../tools/rig/bundle.ts'
import { Child } from '../../tools/rig/child.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { longUnless } from '../support/releaseTier.ts'
import type { Settings } from './badJob/server.ts'

const directory = temporaryDirectories()

type Row = readonly [
  way: 'sameHost' | 'discover',
  place: 'replica()' | 'a thread',
  first: 'leader' | 'follower',
  ending: Settings['ending'],
]

const ROWS: readonly Row[] = [
  ['sameHost', 'a thread', 'follower', 'an error in a timer'],
  ['sameHost', 'replica()', 'follower', 'process.exit'],
  ['sameHost', 'replica()', 'leader', 'an unhandled rejection'],
  ['sameHost', 'a thread', 'leader', 'process.exit'],
  ['sameHost', 'replica()', 'follower', 'a signal'],
  ['discover', 'replica()', 'leader', 'process.exit'],
  ['discover', 'a thread', 'follower', 'an unhandled rejection'],
  ['discover', 'a thread', 'leader', 'a signal'],
]

/** Rejects if the process ends first. */
const answerOf = (server: Child): Promise<unknown> =>
  Promise.race([
    once(server.process, 'message').then(([answer]: unknown[]) => answer),
    server.exited.then(() => Promise.reject(new Error(`it has ended: ${server.output()}`))),
  ])

const ask = (server: Child, order: string) => (server.process.send(order), answerOf(server))

async function start([way, place, , ending]: Row): Promise<Child[]> {
  const program = compile(fileURLToPath(new URL('badJob/server.ts', import.meta.url)), {
    rxraft: 'sources',
  })
  const shared = { directory: directory(), sameHost: true }
  const discover = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const secret = 'a secret that only this spec uses'
  const servers = discover.map((listen) => {
    const options =
      way === 'sameHost' ? shared : { directory: directory(), discover, listen, secret }
    const work = ending === 'a signal' ? ({ protectMajority: 'always' } as const) : {}
    const settings: Settings = { options, inThread: place === 'a thread', ending, work }
    return new Child(process.execPath, [program, JSON.stringify(settings)], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    })
  })
  onTestFinished(async () => {
    await Promise.all(servers.map((it) => (it.signal('SIGKILL'), it.exited)))
  })
  await Promise.all(servers.map(answerOf))
  return servers
}

for (const [i, row] of ROWS.entries()) {
  const [way, place, role, ending] = row
  it(
    `with ${way} and ${place}, a job that ends a ${role} by ${ending} ends no second voter`,
    longUnless(i === 0),
    async () => {
      const servers = await start(row)
      const first = await eventually(async () => {
        const roles = await Promise.all(servers.map((it) => ask(it, 'role')))
        return roles.includes('leader') ? servers[roles.indexOf(role)] : undefined
      }, `a ${role}`)
      const others = servers.filter((it) => it !== first)
      await ask(first, 'work')
      await ask(first, 'good')
      await ask(others[0]!, 'bad')
      await first.exited
      await eventually(async () => (await ask(others[0]!, 'waiting')) === 1, 'the interrupted job')

      // A worker that wants the interrupted job takes it before any newer one.
      for (const server of others) await ask(server, 'work')
      for (const server of [...others, ...others]) expect(await ask(server, 'good')).toBe('good')
      expect(await ask(others[0]!, 'waiting')).toBe(1)
    },
  )
}
