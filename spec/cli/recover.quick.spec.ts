import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { replica } from 'rxraft/replica'
import { file, type RecoverClusterResult } from 'rxraft/storage/file'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { batch, save, saveAll } from '../../extensions/testing/laws/storage/run.ts'
import { counter } from '../extensions/replica/support.ts'
import { rxraft } from '../kv/rxraft.ts'

const root = mkdtempSync(join(tmpdir(), 'rxraft-recover-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const data = join(root, 'a')
const order = ['recover', '--data', data]
const member = ['--member', 'a=10.0.0.1:7001,http://10.0.0.1:8001']

beforeAll(() =>
  saveAll(file(data, { cluster: 'shop', unsafeNoFsync: true, segmentSize: 16 << 10 }), [
    save(1, 4, 'b', batch(1, 4, ['x', 'y'])),
  ]),
)

describe('rxraft recover', () => {
  it('recover requires a server and a new name for the cluster', async () => {
    expect(await rxraft(...order, ...member)).toMatchObject({
      code: 2,
      err: expect.stringContaining('--unsafe-new-cluster') as string,
    })
    expect(await rxraft(...order, '--unsafe-new-cluster', 'new')).toMatchObject({
      code: 2,
      err: expect.stringContaining('--member') as string,
    })
    expect(await rxraft(...order, '--unsafe-new-cluster', 'shop', ...member)).toMatchObject({
      code: 2,
      err: expect.stringContaining("option '--unsafe-new-cluster' is invalid") as string,
    })
  })

  it('recover takes the id from a directory that names its server', async () => {
    const directory = join(root, 'replica')
    const node = await replica({ machine: counter, directory, file: { segmentSize: 16 << 10 } })
    await node.ready()
    await node.stop()
    const { out } = await rxraft('recover', '--data', directory, '--unsafe-new-cluster', 'new')
    expect(out).toContain(`With --yes, ${node.id} alone becomes cluster "new"`)
  })

  it('recover explains the risks, and changes nothing without --yes', async () => {
    const before = readdirSync(data)
    const { code, out, err } = await rxraft(...order, '--unsafe-new-cluster', 'new', ...member)
    expect([code, err]).toEqual([0, ''])
    expect(out).toContain(
      `${data} belongs to cluster "shop", in term 4; its last entry is 2, of term 4`,
    )
    expect(out).toContain('Writes may be lost: those that only the lost servers had')
    expect(out).toContain('Entries after 2 are gone')
    expect(out).toContain('Nobody knows whether any of them were committed')
    expect(out).toContain('With --yes, a alone becomes cluster "new"')
    expect(readdirSync(data)).toEqual(before)
  })

  it('recover --yes makes a new cluster, and says where the old files are', async () => {
    const done = await rxraft(...order, '--unsafe-new-cluster', 'new', ...member, '--yes', '--json')
    expect(done.code).toBe(0)
    const backup = join(data, 'lost-cluster')
    expect(JSON.parse(done.out) as RecoverClusterResult).toMatchObject({
      from: 'shop',
      cluster: 'new',
      backup,
    })
    expect((await rxraft('inspect', data)).out).toContain('cluster   new')
    const again = await rxraft(...order, '--unsafe-new-cluster', 'newer', ...member, '--yes')
    expect(again.out).toContain(`The old files are in ${backup}.2`)
    expect(again.out).toContain('Start it with --cluster newer')
  })
})
