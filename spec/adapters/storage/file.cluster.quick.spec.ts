import { describe, expect, it } from 'vitest'
import { file, inspect } from '../../../adapters/storage/file.ts'
import { ConfigError, WrongCluster } from '../../../lib/protocol/errors.ts'
import { fingerprintOf } from './directories.ts'
import { directoryOfVersion } from './oldVersions.ts'
import {
  batch,
  entriesOf,
  reopen,
  run,
  save,
  saveAll,
} from '../../../extensions/testing/laws/storage/run.ts'
import { directory, directoryWith, open } from './compactedLog.ts'

const of = (path: string, cluster: string) =>
  file(path, { cluster, segmentSize: 16 << 10, unsafeNoFsync: true })

const first = save(1, 1, 'a', batch(1, 1, ['x'.repeat(12_000)]))
const second = save(2, 1, 'a', batch(2, 1, ['y'.repeat(12_000)]))

describe('a directory of one cluster', () => {
  it('a server of another named cluster is refused, and the directory is not changed', async () => {
    const path = directory()
    await saveAll(of(path, 'shop'), [first, second])
    await reopen(of(path, 'shop'))
    const before = fingerprintOf(path)
    const error = await run(of(path, 'bank')).ended()
    expect(error).toBeInstanceOf(WrongCluster)
    expect(error).toMatchObject({
      code: 'wrong-cluster',
      directory: path,
      cluster: 'shop',
      expected: 'bank',
      message: expect.stringMatching(
        /belongs to cluster "shop".*opened for cluster "bank"/,
      ) as string,
    })
    expect(fingerprintOf(path)).toEqual(before)
    expect(entriesOf((await reopen(of(path, 'shop'))).batches)).toHaveLength(2)
  })

  it('all segments have the name of the cluster, from the first one on', async () => {
    const path = directory()
    await reopen(of(path, 'shop'))
    expect(await inspect(path)).toMatchObject({ cluster: 'shop', segments: [{}] })
    await saveAll(of(path, 'shop'), [first, second])
    expect(await inspect(path)).toMatchObject({ cluster: 'shop', segments: [{}, {}] })
  })

  it('a directory with a cluster opens without a cluster option, and keeps its name', async () => {
    const path = directory()
    await saveAll(of(path, 'shop'), [first])
    await reopen(open(path))
    expect((await inspect(path)).cluster).toBe('shop')
  })

  it.each([1, 2] as const)(
    'a directory of version %i without a cluster gets the cluster of the first server',
    async (version) => {
      const path = directoryWith(directoryOfVersion(version))
      expect((await inspect(path)).cluster).toBeUndefined()
      await reopen(open(path))
      expect((await inspect(path)).cluster).toBeUndefined()
      await reopen(of(path, 'shop'))
      expect(await run(of(path, 'bank')).ended()).toBeInstanceOf(WrongCluster)
    },
  )

  it('the cluster option accepts the same names as the transport', async () => {
    const longest = 'ü'.repeat(127)
    const path = directory()
    await reopen(of(path, longest))
    expect((await inspect(path)).cluster).toBe(longest)
    for (const bad of ['', 'ü'.repeat(128), '\ud800', 7 as never]) {
      expect(() => of(path, bad), String(bad)).toThrow(ConfigError)
    }
  })
})
