import { describe, expect, it, onTestFinished } from 'vitest'
import { rxraft } from '../kv/rxraft.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { released } from '../../tools/rig/released.ts'
import { cli, Servers } from './servers.ts'

describe.each([
  ['this version', () => Promise.resolve(cli)],
  ['0.9', () => released('kv/cli.ts')],
])('status and top, with servers of %s', (_, build) => {
  it('follow a cluster from health to outage, given the address of one server', async () => {
    const program = await build()
    const servers = await Servers.create()
    onTestFinished(() => servers.close())
    const [a] = servers.ids.map((id) => servers.start(id, { program }))
    const run = (...args: string[]) => rxraft(...args, '--servers', a!.http)
    const shows = (headline: string, ...args: string[]) =>
      eventually(async () => {
        const result = await run(...args)
        return result.out.startsWith(`${headline}\n`) && result
      }, headline)
    const codeAt = async (headline: string) => (await shows(headline, 'status', '--check')).code

    await servers.leader()
    expect(await codeAt('Healthy. One server to spare.')).toBe(0)
    expect((await shows('Healthy. One server to spare.', 'top')).out).toMatch(/^[abc] leads /m)

    await servers.stop('c', 'SIGKILL')
    expect(await codeAt('Working. No server to spare.')).toBe(4)

    await servers.stop('b', 'SIGKILL')
    expect(await codeAt('No majority. Writes are refused.')).toBe(5)
    expect(JSON.parse((await run('status', '--check', '--json')).out)).toMatchObject({
      level: 'outage',
      spareServers: 0,
    })

    // Scripts read one line for each server, and exit code 0.
    const { code, out, err } = await run('status')
    expect(code).toBe(0)
    expect(out).toMatch(/^http\S+ {2}a \w+ in term .*\n$/)
    expect(err).toMatch(/^No majority/)
    expect(JSON.parse((await run('status', '--json')).out)).toMatchObject([{ status: { id: 'a' } }])

    await servers.stop('a', 'SIGKILL')
    expect(await codeAt('No server answers.')).toBe(1)
  })
})
