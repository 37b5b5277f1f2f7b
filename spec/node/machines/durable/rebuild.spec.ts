import { firstValueFrom } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { SimulatedDatabase } from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { Servers } from './support.ts'

/** Two servers that have run an upgrade with each of these hashes, of which only the last succeeded. */
async function upgraded(...hashes: string[]) {
  const servers = new Servers()
  const options = { members: [...'ab'], priorities: { a: 9 } }
  const all = options.members.map((id) => servers.add(id, options).start())
  const pass = (ms: number) => servers.clock.runUntil(servers.clock.now() + ms)
  const deploy = async (hash: string, fails = false) => {
    const upgrade = () => (fails ? { ok: false as const, error: new Error('wrong') } : undefined)
    for (const server of all) server.start(() => ({ version: 1, versionHashes: [hash], upgrade }))
    await servers.advance(10)
    pass(1_500)
  }
  await all[0]!.append('x')
  for (const hash of hashes) {
    await deploy(hash, hash !== hashes.at(-1))
    await servers.settle(firstValueFrom(all[0]!.node.upgrade()).catch(String))
    await all[1]!.append('y')
  }
  const rebuild = async (hash: string) => {
    for (const server of all) server.database = new SimulatedDatabase()
    await deploy(hash)
    pass(10_000)
  }
  return { servers, all, rebuild }
}

describe('servers that have all lost their databases', () => {
  it.each([false, true])(
    'run a function whose text has changed (with snapshots: %s)',
    async (hasSnapshots) => {
      const { servers, all, rebuild } = await upgraded('~first')
      for (const { node } of hasSnapshots ? all : [])
        await servers.settle(firstValueFrom(node.snapshot()))
      await rebuild('~bundled')
      await all[0]!.append('z')
      await servers.advance(50)
      expect(all.map(({ list }) => list)).toEqual(['xyz', 'xyz'])
    },
  )

  it.each([
    ['a migration that is certainly another', ['first'], 'edited'],
    ['a function that failed, and was corrected', ['~wrong', '~right'], '~right'],
  ])('stop at %s', async (_, hashes, own) => {
    const { servers, all, rebuild } = await upgraded(...hashes)
    await rebuild(own)
    expect(await servers.settle(all[0]!.failure)).toMatchObject({ code: 'migration-changed' })
  })
})
