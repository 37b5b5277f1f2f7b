import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { Child, startNode } from '../../../tools/rig/child.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { newDirectory } from '../replica/support.ts'
import { addressOf, startProxy, startServer } from './hangUpRig.ts'
import { record } from './world.ts'

/** The flags choose between the class of `ws` and that of Node.js. */
const CLIENTS = [
  ['tcp', []],
  ['ws', ['--no-experimental-websocket']],
  ['ws', ['--experimental-websocket']],
] as const

async function startHolder(address: string, flags: readonly string[] = []): Promise<Child> {
  const program = compile('spec/extensions/coordination/holder.ts', { rxraft: 'sources' })
  const holder = startNode([...flags, program, address])
  onTestFinished(async () => void (await holder.end()))
  await holder.line(1)
  return holder
}

it.each(
  CLIENTS.flatMap(
    ([kind, flags]) =>
      [
        { kind, flags, way: 'directly', signal: 'SIGKILL', deaths: 1 },
        { kind, flags, way: 'through a proxy', signal: 'SIGKILL', deaths: 0 },
        { kind, flags, way: 'through a proxy', signal: 'SIGTERM', deaths: 1 },
      ] as const,
  ),
)(
  '$signal for a client that connects $way by $kind $flags gives $deaths reports of death',
  async ({ kind, flags, way, signal, deaths }) => {
    const { own, ports, deathsAfterHangUp } = await startServer()
    await own.queue('x').add(1)
    const port = way === 'directly' ? ports[kind] : (await startProxy(ports[kind])).port
    await (await startHolder(addressOf(kind, port), flags)).end(signal)
    expect(await deathsAfterHangUp()).toBe(deaths)
  },
)

it.each([
  ['without', ''],
  ['with', 'proxy_set_header X-Forwarded-For $remote_addr;'],
])(
  'a client keeps its lock and its job through a restart of nginx %s forwarded headers',
  async (_, header) => {
    const { own, ports, deathsAfterHangUp } = await startServer()
    const [[port], directory] = [await freePorts(1), newDirectory()]
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (it) => `${it}_temp_path .;`,
    )
    writeFileSync(
      join(directory, 'conf'),
      `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths.join(' ')}
      server { listen 127.0.0.1:${port}; location / {
        proxy_pass http://127.0.0.1:${ports.ws}; proxy_http_version 1.1; ${header}
        proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;
      } } }`,
    )
    const startNginx = () => new Child('nginx', ['-p', directory, '-e', 'log', '-c', 'conf'])
    let nginx = startNginx()
    onTestFinished(async () => void (await nginx.end()))
    await own.queue('x').add(1)
    const holder = await startHolder(addressOf('ws', port!))
    const rivals = [record(own.lock('x').hold(() => 1)), record(own.queue('x').work(() => 1))]
    await nginx.end('SIGTERM')
    expect(await deathsAfterHangUp()).toBe(0)
    nginx = startNginx()
    await own.queue('echo').result(await own.queue('echo').add(1))
    expect([holder.lines(), ...rivals.map(({ values }) => values)]).toEqual([
      ['holds', 'holds'],
      [],
      [],
    ])
  },
)
