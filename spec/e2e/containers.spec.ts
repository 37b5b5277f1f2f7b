// Runs the commands and environments of kv/deploy as processes: hosts become ports, and mounts become folders.
import { readFileSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { transformSync } from 'esbuild'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { freePorts } from '../../bench/harness/ports.ts'
import { codeIn, Folder, type Variables } from './folder.ts'

interface Service {
  readonly environment: Variables
  readonly volumes: readonly string[]
}

type Container = Record<
  `${'startup' | 'liveness' | 'readiness'}Probe`,
  { httpGet: { path: string } }
> & {
  readonly env: readonly { name: string; value?: string }[]
}

const read = (name: string): string => readFileSync(`kv/deploy/${name}`, 'utf8')

const dockerfile = read('Dockerfile')
const IMAGE: Variables = Object.fromEntries(
  [...dockerfile.matchAll(/^ +(\w+)=(\S+)/gm)].map(([, name, value]) => [name!, value!]),
)
const [HEALTHCHECK = '', CMD = ''] = [...dockerfile.matchAll(/CMD \[(.*)\]/g)].map(([, words]) =>
  words!.replaceAll('", "', '" "'),
)

const compose = parse(read('compose.yaml'), { merge: true }) as {
  services: Record<string, Service>
}
const services = Object.values(compose.services)

const resource = (kind: string): unknown =>
  parseAllDocuments(read('kubernetes.yaml'))
    .find((it) => it.get('kind') === kind)!
    .toJS()
const { data: configMap } = resource('ConfigMap') as { data: Variables }
const { spec } = resource('StatefulSet') as {
  spec: { template: { spec: { containers: [Container] } } }
}
const [{ env, startupProbe, livenessProbe, readinessProbe }] = spec.template.spec.containers

const ENVIRONMENTS = {
  compose: services.map(({ environment }) => environment),
  Kubernetes: [0, 1, 2].map((i): Variables =>
    Object.fromEntries(
      env.map(({ name, value = '' }) => [name, value.replace('$(POD)', `rxraft-${i}`)]),
    ),
  ),
}

let folder: Folder
let ports: readonly number[]

/** Translates what container number `self` sees. */
const local = (text: string, self: number): string =>
  text
    .replaceAll(/([\w.-]+):([78])001/g, (_, host: string, kind) => {
      const named = ['a', 'b', 'c'].findIndex((id, i) =>
        [id, `rxraft-${i}.rxraft-peers`].includes(host),
      )
      return `127.0.0.1:${ports[(named < 0 ? self : named) + (kind === '8' ? 3 : 0)]}`
    })
    .replace(/^\/run\/secrets(\/rxraft)?/, 'kv/deploy/secrets')
    .replace(/^\//, `${self}/`)

const urlOf = (i: number): string => `http://127.0.0.1:${ports[3 + i]}`

beforeEach(async () => {
  folder = new Folder()
  ports = await freePorts(6)
  await folder.run(codeIn('containers', 'sh').find((code) => code.includes('openssl'))!)
  for (const [i, [name, text]] of Object.entries(configMap).entries()) {
    folder.write(`${i}/etc/rxraft/${name}`, local(text, i))
  }
})

afterEach(() => folder.close())

/** Starts a container, and waits for its probes. */
async function start(command: string, environment: Variables, i: number) {
  const all = Object.entries({ ...IMAGE, ...environment })
  const variables = Object.fromEntries(all.map(([name, value]) => [name, local(value, i)]))
  const shell = folder.start(`exec ${command}`, variables)
  for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
    await folder.until(async () => (await fetch(urlOf(i) + httpGet.path)).ok)
  }
  return { ...shell, variables }
}

const SLOW = { timeout: 90_000 }

it('the services of the compose file make a cluster, and pass the health check', SLOW, async () => {
  // Compose reads `a:/var` as a drive of Windows.
  for (const { volumes } of services) expect(volumes[0]).toMatch(/^[\w-]{2,}:\/var\/lib\/rxraft$/)
  const [a] = await Promise.all(ENVIRONMENTS.compose.map((it, i) => start(CMD, it, i)))
  await folder.run(HEALTHCHECK, a!.variables)
  a!.process.kill('SIGTERM')
  expect(await a!.exited).toBe(0)
  await expect(folder.run(HEALTHCHECK, a!.variables)).rejects.toThrow()
})

it('a pod that lost its volume comes back under a new id, as the docs say', SLOW, async () => {
  const pods = await Promise.all(ENVIRONMENTS.Kubernetes.map((it, i) => start(CMD, it, i)))
  const rxraft = (args: string, i: number) =>
    folder.run(`rxraft ${args} --token-file kv/deploy/secrets/admin.token`, pods[i]!.variables)
  await rxraft('put greeting hello', 0)
  pods[2]!.process.kill('SIGKILL')
  await pods[2]!.exited
  await folder.run('rm -r 2/var')
  await folder.until(() => rxraft('members remove c', 0))
  folder.write('2/etc/rxraft/rxraft-2.json', local(codeIn('containers', 'json')[0]!, 2))
  await start(CMD, ENVIRONMENTS.Kubernetes[2]!, 2)
  expect(await rxraft('get greeting', 2)).toBe('hello')
  await folder.until(async () => /d +voter/.test(await rxraft('members list', 2)))

  // The other pods still have `c` in their files.
  pods[0]!.process.kill('SIGTERM')
  await pods[0]!.exited
  await start(CMD, ENVIRONMENTS.Kubernetes[0]!, 0)
})

it.each(Object.entries(ENVIRONMENTS))(
  'an application runs in the environment of %s',
  SLOW,
  async (_, environments) => {
    const { code } = transformSync(read('application.ts'), { loader: 'ts' })
    folder.write('node_modules/counter.mjs', code)
    symlinkSync(resolve('.'), join(folder.path, 'node_modules/rxraft'))
    symlinkSync(resolve('node_modules/rxjs'), join(folder.path, 'node_modules/rxjs'))
    const [first] = await Promise.all(
      environments.map((it, i) => start('node node_modules/counter.mjs', it, i)),
    )
    const count = async (i: number) => (await fetch(`${urlOf(i)}/count`, { method: 'POST' })).text()
    expect(await count(0)).toBe('1')
    first!.process.kill('SIGTERM')
    expect(await first!.exited).toBe(0)
    expect(await count(1)).toBe('2')
    expect(await (await fetch(`${urlOf(1)}/metrics`)).text()).toContain('{server="b"} 1')
  },
)
