import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { file, verify } from '../../../adapters/storage/file.ts'
import { nodeFileSystem } from '../../../adapters/disk/fileSystem.ts'
import { fileStorage } from '../../../adapters/storage/file/storage.ts'
import { ConfigError, CorruptLog, WrongServer } from '../../../lib/protocol/errors.ts'
import { identifying, identityOf } from '../../../extensions/testing/laws/storage/identity.ts'
import { contentOf, expectUnchanged, released } from './directories.ts'
import { systemError } from './faulty.ts'
import {
  batch,
  entriesOf,
  reopen,
  run,
  save,
  saveAll,
} from '../../../extensions/testing/laws/storage/run.ts'
import { directory, directoryWith, flipped, without } from './compactedLog.ts'

const SEGMENT = 16 << 10
const of = (path: string, owner: { cluster?: string; server?: string } = {}) =>
  file(path, { ...owner, segmentSize: SEGMENT, unsafeNoFsync: true })

const drawn = identityOf('7f3a'.repeat(8))
const confirmed = identityOf('7f3a'.repeat(8), true)

/** A directory of server a with one entry and an identity. */
async function identified(owner: { cluster?: string } = {}, identity = confirmed) {
  const path = directory()
  await saveAll(of(path, owner), [identifying(save(1, 1, 'a', batch(1, 1, ['x'])), identity)])
  await released(path)
  return { path, files: contentOf(path) }
}

describe('the file identity', () => {
  it('the identity file has one line of JSON per cluster', async () => {
    const { files } = await identified({ cluster: 'shop' })
    const lines = files['identity']!.toString().split('\n')
    expect(lines).toHaveLength(2)
    expect(JSON.parse(lines[0]!)).toEqual({
      cluster: 'shop',
      server: 'a',
      identity: confirmed.id,
      confirmed: true,
      initialMembers: confirmed.initialMembers,
      checksum: expect.any(Number) as number,
    })
  })

  it('keeps the findings of its server', async () => {
    const identity = { ...confirmed, findings: '{"repairedAt":7}' }
    const { path } = await identified({}, identity)
    expect((await reopen(of(path))).identity).toEqual(identity)
  })

  it('the identity is on disk before the save that depends on it', async () => {
    const path = directory()
    let identity: string | undefined
    const node = run(
      fileStorage(
        {
          ...nodeFileSystem,
          write: (fd, bytes, offset, length, position, done) => {
            if (Buffer.from(bytes).includes('needs it')) {
              identity = readFileSync(join(path, 'identity'), 'utf8')
            }
            nodeFileSystem.write(fd, bytes, offset, length, position, done)
          },
        },
        path,
        SEGMENT,
      ),
      [save(1, 1, 'a'), identifying(save(2, 1, 'a', batch(1, 1, ['needs it'])), drawn)],
    )
    await node.acknowledged(2)
    node.stop()
    expect(identity).toContain(drawn.id)
  })

  it('the identity waits for disk space', async () => {
    const path = directory()
    const disk = { isFull: false }
    const open: typeof nodeFileSystem.open = (name, flags) =>
      disk.isFull && name.endsWith('identity.new')
        ? Promise.reject(systemError('ENOSPC'))
        : nodeFileSystem.open(name, flags)
    const node = run(fileStorage({ ...nodeFileSystem, open }, path, SEGMENT))
    await node.restored()
    disk.isFull = true
    node.save$.next(identifying(save(1, 1, 'a', batch(1, 1, ['x'])), drawn))
    const space = () =>
      node.events.flatMap((event) => (event.type === 'space' ? [event.isShort] : []))
    await expect.poll(space).toEqual([true])
    expect(node.saved).toEqual([])
    disk.isFull = false
    await node.acknowledged(1)
    expect(space()).toEqual([true, false])
    node.stop()
    expect((await reopen(of(path))).identity).toEqual(drawn)
  })

  it('the identity file may be missing, as in directories of earlier versions', async () => {
    const { files } = await identified()
    const { identity, batches } = await reopen(of(directoryWith(without(files, 'identity'))))
    expect([identity, entriesOf(batches)]).toEqual([undefined, ['1@1 command x']])
  })

  it('an identity without a cluster moves to the cluster that the directory gets', async () => {
    const { path } = await identified()
    expect((await reopen(of(path, { cluster: 'shop' }))).identity).toEqual(confirmed)
    expect((await reopen(of(path))).identity).toEqual(confirmed)
  })

  it('a damaged or truncated identity file is refused, and nothing is changed', async () => {
    const { files } = await identified()
    const bytes = files['identity']!
    const damaged = [
      ...Array.from(bytes, (_, at) => flipped(bytes, at)),
      ...[0, 1, bytes.length / 2, bytes.length - 1].map((length) => bytes.subarray(0, length)),
    ]
    const path = directoryWith(files)
    for (const identity of damaged) {
      writeFileSync(join(path, 'identity'), identity)
      const { problems } = await verify(path)
      expect(problems).toMatchObject([{ code: 'corrupt-log', file: join(path, 'identity') }])
    }
    const error = await run(of(path)).ended()
    expect(error).toBeInstanceOf(CorruptLog)
    expect((error as Error).message).toContain('replace this one')
    expectUnchanged(path, { ...files, identity: damaged.at(-1)! })
  })

  it('a directory whose log was deleted is not taken for a new one', async () => {
    const { path } = await identified()
    rmSync(join(path, '00000001.log'))
    expect(await run(of(path)).ended()).toMatchObject({
      code: 'corrupt-log',
      file: join(path, '00000001.log'),
      reason: 'the file is missing',
    })
  })

  it.skipIf(process.platform === 'win32')(
    'a save to a deleted log is not acknowledged',
    async () => {
      const { path } = await identified()
      const log = join(path, '00000001.log')
      const write: typeof nodeFileSystem.write = (fd, bytes, offset, length, position, done) => {
        if (Buffer.from(bytes).includes('lost')) rmSync(log)
        nodeFileSystem.write(fd, bytes, offset, length, position, done)
      }
      const storage = fileStorage({ ...nodeFileSystem, write }, path, SEGMENT)
      await expect(
        saveAll(storage, [save(1, 1, 'a', batch(2, 1, ['lost']))]),
      ).rejects.toMatchObject({
        code: 'storage',
        message: `another program deleted or moved the log ${log}: move all its files back and start the server again, or replace the server`,
      })
    },
  )
})

describe('a directory of one server', () => {
  it('a directory is refused to another server, and is not changed', async () => {
    const { path, files } = await identified({ cluster: 'shop' }, drawn)
    const error = await run(of(path, { cluster: 'shop', server: 'd' })).ended()
    expect(error).toBeInstanceOf(WrongServer)
    expect(error).toMatchObject({
      code: 'wrong-server',
      directory: path,
      server: 'a',
      expected: 'd',
      message: `${path} is the directory of server a, and was opened for d: bring back d's own, or an empty one if d is new. If its own is lost, replace d by a server with another id`,
    })
    expectUnchanged(path, files)
    expect((await reopen(of(path, { server: 'a' }))).identity).toEqual(drawn)
  })

  it('a directory without an identity opens for any server', async () => {
    const path = directory()
    await saveAll(of(path, { server: 'a' }), [save(1, 1, 'a')])
    expect((await reopen(of(path, { server: 'b' }))).term).toBe(1)
  })

  it('the server option has to be an id', () => {
    for (const bad of ['', 7 as never]) {
      expect(() => of(directory(), { server: bad }), String(bad)).toThrow(ConfigError)
    }
  })
})
