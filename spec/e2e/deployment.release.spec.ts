import { readFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { codeIn, Folder } from './folder.ts'

let folder: Folder
let ports: readonly number[]

beforeEach(async () => {
  folder = new Folder()
  ports = await freePorts(6)
})
afterEach(() => folder.close())

/** Repeats a command until it succeeds. */
const succeeds = (code: string): Promise<string> => folder.until(() => folder.run(code))

test('the first commands of the deployment page bootstrap a cluster', async () => {
  const [, secrets, loop, use] = codeIn('store/README', 'sh')
  await folder.run(secrets!)
  // Each turn of the loop gets a shell of its own, so that the folder can stop its server.
  const [, before, numbers, command] = /^(.*)^for n in (.*); do\s+(.*) &\sdone/ms.exec(loop!)!
  for (const n of numbers!.split(' ')) {
    const own = command!.replaceAll('$n', n).replaceAll(/:([78])00([123])/g, (_, kind, server) => {
      return `:${ports[Number(server) - 1 + (kind === '8' ? 3 : 0)]}`
    })
    folder.start(`${before}exec ${own}`)
  }
  const urls = ports.slice(3).map((port) => `http://127.0.0.1:${port}`)
  expect(await succeeds(`export RXRAFT_SERVERS=${urls.join(',')}\n${use}`)).toMatch(/hello$/)
})

test('the service and the certificates of the operations pages make a cluster with TLS', async () => {
  const own = (code: string): string =>
    code.replaceAll(/10\.0\.0\.([123]):([78])001/g, (_, server, kind) => {
      return `127.0.0.1:${ports[Number(server) - 1 + (kind === '8' ? 3 : 0)]}`
    })
  const recipe = codeIn('operate/security', 'sh').find((code) => code.includes('openssl'))!
  await folder.run(recipe.replaceAll(/10\.0\.0\.\d/g, '127.0.0.1'))
  await folder.run('rxraft token create --role admin --access-file access.txt > admin.token')
  const unit = readFileSync('kv/deploy/rxraft.service', 'utf8')
  const [, variable, command] = /^Environment=(.*)\nExecStart=(.*)/m.exec(unit)!
  for (const [i, id] of ['a', 'b', 'c'].entries()) {
    const config = codeIn('store/README', 'toml')[0]!
      .replace('/var/lib/rxraft', id)
      .replaceAll(/"a(?=[".])/g, `"${id}`)
      .replaceAll('"10.0.0.1', `"10.0.0.${i + 1}`)
    folder.write(`${id}-rxraft.toml`, own(config))
    folder.start(`export ${variable!.replace('/etc/rxraft/', `${id}-`)}; exec ${command}`)
  }
  const options = `--servers https://127.0.0.1:${ports[5]} --tls-ca ca.crt --token-file admin.token`
  expect(await succeeds(`rxraft put greeting hello ${options}`)).toContain('greeting has version')
})
