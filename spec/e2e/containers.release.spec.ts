// Runs the commands and environments of kv/deploy as processes: hosts become ports, and mounts become folders.
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { networkInterfaces, tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { transformSync } from 'esbuild'
import { connect } from 'rxraft/client'
import { coordinate } from 'rxraft/coordination'
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { freePorts } from '../../tools/rig/ports.ts'
import { codeIn, Folder, type Variables } from './folder.ts'

interface Service {
  readonly environment: Variables
  readonly volumes: readonly [string, { readonly source: string; readonly target: string }]
}

type Container = Record<
  `${'startup' | 'liveness' | 'readiness'}Probe`,
  { httpGet: { path: string } }
> & {
  readonly env: readonly { name: string; value?: string }[]
}

const block = (word: string): string =>
  codeIn('operate/containers', 'sh').find((code) => code.includes(word))!

const copy = mkdtempSync(join(tmpdir(), 'rxraft-deploy-'))
afterAll(() => rmSync(copy, { recursive: true }))
cpSync('kv/deploy', copy, { recursive: true })
execFileSync('sh', ['-ec', block('AN_HOUR_AHEAD')], { cwd: copy })

const read = (name: string): string => readFileSync(join(copy, name), 'utf8')

const dockerfile = read('Dockerfile')
const IMAGE: Variables = Object.fromEntries(
  [...dockerfile.matchAll(/^ +(\w+)=(\S+)/gm)].map(([, name, value]) => [name!, value!]),
)
const [HEALTHCHECK = '', CMD = ''] = [...dockerfile.matchAll(/CMD \[(.*)\]/g)].map(([, words]) =>
  words!.replaceAll('", "', '" "'),
)

const servicesIn = (text: string): Service[] =>
  Object.values((parse(text, { merge: true }) as { services: Record<string, Service> }).services)
const services = servicesIn(read('compose.yaml'))
const COMPOSE = services[0]!.environment

const { spec } = parseAllDocuments(read('kubernetes.yaml'))
  .find((it) => it.get('kind') === 'StatefulSet')!
  .toJS() as { spec: { updateStrategy: object; template: { spec: { containers: [Container] } } } }
const [{ env, startupProbe, livenessProbe, readinessProbe }] = spec.template.spec.containers
const KUBERNETES: Variables = Object.fromEntries(
  env.map(({ name, value = '' }) => [name, value.replaceAll('$(NAMESPACE)', 'shop')]),
)

const ALL = [0, 1, 2]
const hasIPv6 = Object.values(networkInterfaces())
  .flat()
  .some((it) => it?.address === '::1')
/** A host without IPv6 shows that the same files work there. */
const IPV6_LOOPBACK = hasIPv6 ? '[::1]' : '127.0.0.1'
const NEVER_BOOTSTRAP = { RXRAFT_BOOTSTRAP: 'false' }

it('all servers have the same settings, under Compose and Kubernetes', () => {
  expect({ ...KUBERNETES, HEALTH_URL: COMPOSE['HEALTH_URL'] }).toMatchObject(COMPOSE)
  for (const { environment } of services) expect(environment).toEqual(COMPOSE)
})

it('the StatefulSet names its partition, without which deleted pods return with the old image', () => {
  expect(spec.updateStrategy).toMatchObject({ rollingUpdate: { partition: 0 } })
})

it('each service of Compose has a volume of its own, and mounts the folder of the access file', () => {
  expect(new Set(services.map(({ volumes }) => volumes[0])).size).toBe(3)
  for (const { volumes } of services) {
    // Compose reads `a:/var` as a drive of Windows.
    expect(volumes[0]).toMatch(/^[\w-]{2,}:\/var\/lib\/rxraft$/)
    expect(COMPOSE['RXRAFT_ACCESS_FILE']).toBe(`${volumes[1].target}/access.txt`)
  }
})

describe('as processes', () => {
  let folder: Folder
  let ports: readonly number[]

  /** The network of the containers. */
  let loopback: string

  const addressOf = (i: number, port: number, host = loopback): string =>
    `${host}:${ports[3 * [7001, 8001, 9001].indexOf(port) + i]}`
  const urlOf = (i: number): string => `http://${addressOf(i, 8001)}`

  /** Translates what container number `self` sees. */
  const local = (text: string, self: number): string =>
    text
      .replaceAll(/([\w.-]+|\[::]):([789]001)\b/g, (_, host: string, port) => {
        if (['[::]', '0.0.0.0', '127.0.0.1'].includes(host))
          return addressOf(self, Number(port), host)
        const hosts = { 'rxraft-peers': ALL, a: [0], b: [1], c: [2] }[host] ?? [self]
        return hosts.map((i) => addressOf(i, Number(port))).join(',')
      })
      .replace(/^\/run\/secrets(\/rxraft)?/, services[0]!.volumes[1].source)
      .replace('/var/lib/', `${self}/`)

  beforeEach(async () => {
    loopback = '127.0.0.1'
    folder = new Folder()
    ports = await freePorts(9)
    await folder.run(block('openssl'))
  })

  afterEach(() => folder.close())

  /** Starts a container, and waits for its probes. */
  async function start(environment: Variables, i: number, command = CMD) {
    const all = Object.entries({ ...IMAGE, ...environment })
    const variables = Object.fromEntries(all.map(([name, value]) => [name, local(value, i)]))
    const shell = folder.start(`exec ${command}`, variables)
    for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
      await folder.until(async () => (await fetch(urlOf(i) + httpGet.path)).ok)
    }
    const stop = (signal: NodeJS.Signals) => shell.end(signal).then(({ code }) => code)
    return { variables, stop }
  }

  const rxraft = (args: string, i: number) =>
    folder.run(`rxraft ${args} --servers ${urlOf(i)} --token-file secrets/admin.token`)
  const secretIn = (name: string): string =>
    readFileSync(join(folder.path, 'secrets', name), 'utf8').trim()

  it('the Dockerfile packs an installed package, with the deployment files and without secrets', async () => {
    const files = readdirSync('kv/deploy').filter((name) => !/^(\.|secrets$)/.test(name))
    for (const name of files) folder.write(`kv/deploy/${name}`, read(name))
    folder.write('kv/deploy/secrets/admin.token', 'private')
    folder.write('package.json', readFileSync('package.json', 'utf8'))
    const [prepare, pack] = dockerfile.match(/(?<=^RUN ).*npm (ci|pack) .*/gm)!
    await folder.run(`${prepare}\n${pack!.replaceAll(' /package', ' package')}`, {
      HOME: folder.path,
      npm_config_update_notifier: 'false',
    })
    const packed = (await folder.run('tar -tzf package/*.tgz')).match(/(?<=kv\/deploy\/).*/g)!
    expect(packed.toSorted()).toEqual(files.toSorted())
  })

  it('under Compose on IPv6 an app adds a job, a restore brings it back, and a token is revoked', async () => {
    loopback = IPV6_LOOPBACK
    const servers = await Promise.all(ALL.map((i) => start(COMPOSE, i)))
    // It asks for readiness, which each election interrupts.
    await folder.until(() => folder.run(HEALTHCHECK, servers[0]!.variables).then(() => true))
    const secret = secretIn('servers/clients.secret')
    const client = connect({ servers: [addressOf(1, 9001)], cluster: 'rxraft', secret })
    onTestFinished(() => client.close())
    await coordinate(client).queue('mails').add('welcome')
    client.close()
    await rxraft('backup shop.backup', 0)

    await Promise.all(servers.map(({ stop }) => stop('SIGKILL')))
    await expect(folder.run(HEALTHCHECK, servers[0]!.variables)).rejects.toThrow()
    const [restore, RXRAFT_DATA = ''] = /rxraft restore.*--data (\S+).*/.exec(block('compose run'))!
    expect(block('kubectl exec')).toContain(restore)
    await folder.run(local(restore, 0))
    await Promise.all(ALL.map((i) => start({ ...COMPOSE, ...NEVER_BOOTSTRAP, RXRAFT_DATA }, i)))
    expect(await rxraft('jobs list mails --state waiting', 2)).toContain('welcome')

    const headers = { authorization: `Bearer ${secretIn('admin.token')}` }
    await folder.run('sed -i.old /^admin/d secrets/servers/access.txt')
    await folder.until(async () => (await fetch(`${urlOf(0)}/status`, { headers })).status === 401)
  })

  it('servers with the settings of 0.2 become replicas, and one returns without its volume', async () => {
    const old = execFileSync('git', ['show', '5dce99f:kv/deploy/compose.yaml']).toString()
    const servers = await Promise.all(servicesIn(old).map((it, i) => start(it.environment, i)))
    await rxraft('put greeting hello', 0)
    const settings = { ...KUBERNETES, ...NEVER_BOOTSTRAP }
    for (const i of ALL) {
      expect(await servers[i]!.stop('SIGTERM')).toBe(0)
      servers[i] = await start(settings, i)
    }
    expect((await rxraft('members list', 0)).match(/^\w+/gm)).toEqual(['a', 'b', 'c'])

    await servers[2]!.stop('SIGKILL')
    await folder.run('rm -r 2')
    await start(settings, 2)
    expect(await rxraft('get greeting', 2)).toBe('hello')
  })

  it('an application runs in place of the program, on IPv6', async () => {
    loopback = IPV6_LOOPBACK
    const { code } = transformSync(read('application.ts'), { loader: 'ts' })
    folder.write('node_modules/counter.mjs', code)
    symlinkSync(resolve('.'), join(folder.path, 'node_modules/rxraft'))
    const RXRAFT_TOKEN = secretIn('admin.token')
    const [first] = await Promise.all(
      ALL.map((i) => start({ ...KUBERNETES, RXRAFT_TOKEN }, i, 'node node_modules/counter.mjs')),
    )
    const count = async (i: number) => (await fetch(`${urlOf(i)}/count`, { method: 'POST' })).text()
    expect(await count(0)).toBe('1')
    expect(await first!.stop('SIGTERM')).toBe(0)
    expect(await count(1)).toBe('2')
    const headers = { authorization: `Bearer ${RXRAFT_TOKEN}` }
    const metrics = await fetch(`${urlOf(1)}/metrics`, { headers })
    expect(await metrics.text()).toContain('rxraft_server_info{')
  })
})
