import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import {
  awaitDeadHolder,
  renewLiveness,
  LIVENESS_FILE,
} from '../../../adapters/storage/file/livenessFile.ts'
import { nodeFileSystem } from '../../../adapters/disk/fileSystem.ts'
import { DirectoryLocked } from '../../../lib/protocol/errors.ts'
import { temporaryDirectories } from './directories.ts'

const directories = temporaryDirectories()
function directory(): string {
  const path = directories()
  mkdirSync(path, { recursive: true })
  return path
}

const timing = { interval: 10, timeout: 2_000 }
const shortTiming = { interval: 10, timeout: 100 }
const [here, there] = ['this machine', 'another machine']
const stays = (): boolean => false
const never = (): void => expect.unreachable()

/** Leaves the liveness file of a dead holder. */
async function left(path: string, reach: string): Promise<void> {
  const release = await renewLiveness(path, reach, never, { ...timing, interval: 1e6 })
  const sign = readFileSync(join(path, LIVENESS_FILE))
  await release()
  writeFileSync(join(path, LIVENESS_FILE), sign)
}

describe('a directory that several machines share', () => {
  it('a directory is refused while its holder on another machine is alive', async () => {
    const path = directory()
    const release = await renewLiveness(path, there, never, timing)
    await expect(awaitDeadHolder(path, here, stays, timing)).rejects.toBeInstanceOf(DirectoryLocked)
    await expect(renewLiveness(path, here, never, timing)).rejects.toBeInstanceOf(DirectoryLocked)
    await release()
    expect(readdirSync(path)).toEqual([])
    await awaitDeadHolder(path, here, stays, timing)
  })

  it('a directory is free after its holder has not renewed the liveness file for the timeout', async () => {
    const path = directory()
    await left(path, there)
    await awaitDeadHolder(path, here, stays, shortTiming)
    expect(readdirSync(path)).toEqual([])
  })

  it('a directory is free at once if its dead holder was on the same machine', async () => {
    const path = directory()
    await left(path, here)
    await awaitDeadHolder(path, here, stays, { interval: 10, timeout: 1e9 })
    expect(readdirSync(path)).toEqual([])
  })

  it('one of several servers that wait for a dead holder gets the directory', async () => {
    const path = directory()
    await left(path, there)
    const claims = ['b', 'c', 'd', 'e'].map(async (reach) => {
      await awaitDeadHolder(path, reach, stays, shortTiming)
      return renewLiveness(path, reach, never, timing)
    })
    const results = await Promise.allSettled(claims)
    const releases = results.flatMap((settled) =>
      settled.status === 'fulfilled' ? [settled.value] : [],
    )
    expect(releases).toHaveLength(1)
    await releases[0]!()
  })

  it("a server that comes second never takes the winner's file away, which would let a third one in", async () => {
    const path = directory()
    await left(path, there)
    const file = join(path, LIVENESS_FILE)
    const winAfterLastLook = (): boolean => (writeFileSync(file, '{"holder":"winner"}'), false)
    const spies = (['rename', 'remove'] as const).map((name) => vi.spyOn(nodeFileSystem, name))
    onTestFinished(() => void vi.restoreAllMocks())
    const second = awaitDeadHolder(path, here, winAfterLastLook, { interval: 20, timeout: 5 })
    await expect(second).rejects.toBeInstanceOf(DirectoryLocked)
    expect(spies.flatMap(({ mock }) => mock.calls.map(([from]) => from))).not.toContain(file)
    expect(readdirSync(path)).toEqual([LIVENESS_FILE])
  })

  it('a directory is free even if a server died while it removed the file of a dead holder', async () => {
    const path = directory()
    await left(path, there)
    writeFileSync(join(path, `${LIVENESS_FILE}.claim`), '')
    await awaitDeadHolder(path, here, stays, shortTiming)
    expect(readdirSync(path)).toEqual([])
  })

  it('a holder learns that it lost the directory while it was suspended', async () => {
    const path = directory()
    let release = (): Promise<void> => Promise.resolve()
    const lost = new Promise<void>((resolve) => {
      void renewLiveness(path, there, resolve, timing).then((releaseLock) => {
        release = releaseLock
        rmSync(join(path, LIVENESS_FILE))
        writeFileSync(join(path, LIVENESS_FILE), '{"holder":"another"}')
      })
    })
    await lost
    await release()
    expect(readdirSync(path)).toEqual([LIVENESS_FILE])
  })

  it('a server that closes stops waiting for the directory', async () => {
    const path = directory()
    await left(path, there)
    const waiting = awaitDeadHolder(path, here, () => true, { interval: 10, timeout: 1e9 })
    await expect(waiting).rejects.toBeInstanceOf(DirectoryLocked)
  })
})
