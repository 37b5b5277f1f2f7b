import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { map, pipe } from 'rxjs'
import { restoreCluster, type CorruptLog } from 'rxraft'
import { file, type FileOptions } from 'rxraft/storage/file'
import { memory } from 'rxraft/storage/memory'
import { expect } from 'vitest'
import { fileStorage } from '../../../../adapters/storage/file/storage.ts'
import { faulty } from '../../../adapters/storage/faulty.ts'
import { newDirectory } from '../../../extensions/replica/support.ts'
import { gotError, outcomeOf, type Remedy } from '../remedy.ts'
import { running, Servers, type Options } from '../servers.ts'
import { typed } from '../stores.ts'

const SEGMENT = 16 * 1024

const on = (directory: string, options?: FileOptions): Options => ({
  storage: file(directory, { segmentSize: SEGMENT, unsafeNoFsync: true, ...options }),
})

/** A directory whose system calls fail with this code while `isFaulty` is set. */
function faultyDisk(code: string, only?: string) {
  const files = faulty((call) => (disk.isFaulty && call === (only ?? call) ? 'fails' : 'works'), {
    code,
  })
  const disk = { isFaulty: false, storage: fileStorage(files, newDirectory(), SEGMENT) }
  return disk
}

export async function backupOf(s: Servers): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  const read = async () => {
    for await (const chunk of s.node('a').backup()) chunks.push(chunk)
  }
  await read()
  return Buffer.concat(chunks)
}

function damage(path: string): void {
  const bytes = readFileSync(path)
  bytes[13]! ^= 1
  writeFileSync(path, bytes)
}

export const disks: Remedy[] = [
  {
    title:
      'a repair keeps its backup behind an operator that spreads, and a start mentions it until it is deleted',
    advice: { 'notice state-not-kept': '`{ ...event }`', 'notice old-backups': 'delete them' },
    async follow() {
      const directory = newDirectory()
      const copying = (copy: <T>(event: T) => T) => ({
        storage: pipe(
          on(directory).storage!,
          map((event) => copy(event)),
        ),
      })
      const s = await running('ab', (id) => (id === 'b' ? copying(structuredClone) : {}), true)
      await s.node('b').promises.repair({ from: 'a' })
      await s.logs('b', 'state-not-kept')
      s.start(
        'b',
        copying((event) => ({ ...event })),
      )
      await s.node('b').promises.repair({ from: 'a' })
      s.start('b')
      expect(await s.logs('b', 'old-backups')).toContain('replaced-1.backup')
      rmSync(join(directory, 'replaced-1.backup'))
      s.start('b')
      await s.have(1)
      expect(s.notices('b', 'old-backups')).toEqual([])
    },
  },
  {
    title: 'a server whose disk failed has its data at the next start',
    advice: {
      'error storage': 'Check the disk, then start the server again',
      'notice node-failed': 'end the process',
    },
    async follow() {
      const disk = faultyDisk('EIO')
      const s = await running('a', { storage: disk.storage }, true)
      disk.isFaulty = true
      await s.fails('storage', s.node('a').apply(0))
      await s.logs('a', 'node-failed')
      await s.stop('a')
      disk.isFaulty = false
      s.start('a')
      await s.have(1)
    },
  },
  {
    title: 'a log that was moved has its data when it is back',
    advice: { 'error storage': 'move all its files back and start the server again' },
    async follow() {
      const directory = newDirectory()
      const [log, moved] = [join(directory, '00000001.log'), join(directory, 'moved')]
      const s = await running('a', on(directory, { segmentSize: 1 << 20 }), true)
      renameSync(log, moved)
      const writeUntilFailure = async (): Promise<never> => {
        for (;;) await s.node('a').apply(0)
      }
      await s.fails('storage', writeUntilFailure())
      await s.stop('a')
      renameSync(moved, log)
      s.start('a')
      await s.have(1)
    },
  },
  {
    title: 'snapshots and writes go on without a restart when the disk has space',
    advice: {
      'error no-space': 'free some space, then try again',
      'notice no-space': 'free space',
      'notice snapshot-no-space': 'free space',
      'trouble a disk is full': 'No restart is needed',
    },
    async follow() {
      const disk = faultyDisk('ENOSPC')
      const s = await running('a', { storage: disk.storage }, true)
      disk.isFaulty = true
      await outcomeOf(() => s.node('a').promises.snapshot())
      await s.logs('a', 'snapshot-no-space')
      const waiting = s.node('a').apply(1)
      await s.logs('a', 'no-space')
      await s.fails('no-space', s.node('a').propose(1))
      disk.isFaulty = false
      await waiting
      await s.have(2)
      expect(await s.done(s.node('a').snapshot())).toBeGreaterThan(0)
    },
  },
  {
    title: 'the log opens when the process gets file descriptors',
    advice: { 'notice no-descriptor': 'raise the limit of the process' },
    async follow() {
      const disk = faultyDisk('EMFILE', 'open')
      disk.isFaulty = true
      const s = new Servers('a', () => ({ storage: disk.storage }), true)
      s.start('a')
      await s.logs('a', 'no-descriptor')
      disk.isFaulty = false
      await s.have(0)
    },
  },
  {
    title: 'a damaged file that `rxraft verify` names is put back from a copy',
    advice: {
      'trouble A damaged log': 'a copy of the same disk that has its latest writes',
      'trouble A server refuses to start': '`rxraft verify DIRECTORY` lists the damage',
    },
    async follow() {
      const [directory, mirror] = [newDirectory(), newDirectory()]
      const s = await running('a', on(directory), true)
      await s.stop('a')
      cpSync(directory, mirror, { recursive: true })
      damage(join(directory, '00000001.log'))
      s.start('a')
      const error = await s.stopsWith<CorruptLog>('a', 'corrupt-log')
      expect(await typed(`verify ${directory}`, 1)).toContain(error.file)
      cpSync(join(mirror, basename(error.file)), error.file)
      s.start('a')
      await s.have(1)
    },
  },
  {
    title: 'a copy that was made file by file from a running server is recovered',
    advice: { 'trouble A damaged log': 'lacks its latest writes' },
    async follow() {
      const [directory, mirror] = [newDirectory(), newDirectory()]
      const s = await running('a', on(directory), true)
      for (const name of ['00000001.log', 'bookmark', 'identity', 'log-end']) {
        cpSync(join(directory, name), join(mirror, name))
        await s.apply('a')
      }
      await s.stop('a')
      s.start('a', on(mirror))
      await s.stopsWith('a', 'corrupt-log')
      for (const line of ['verify', 'inspect', 'recover --unsafe-new-cluster new --yes --data'])
        expect(await typed(`${line} ${mirror}`)).toContain('lacks its latest writes')
      s.start('a', on(mirror))
      await s.have(1)
    },
  },
  {
    title:
      'a server that lacks its snapshot asks for that, and not only for a file that it has deleted',
    advice: { 'error corrupt-log': 'the newest snapshot (snapshot-*)' },
    async follow() {
      const [directory, mirror] = [newDirectory(), newDirectory()]
      const machine = { initial: 0, apply: (count: number) => [count + 1, count + 1] }
      const s = await running('a', { ...on(directory), machine, snapshotTailBytes: 0 }, true)
      for (let i = 0; i < 4; i++) await s.apply('a', 'x'.repeat(SEGMENT / 2))
      await s.done(s.node('a').snapshot())
      await s.until(() => !readdirSync(directory).includes('00000001.log'))
      await s.stop('a')
      cpSync(directory, mirror, { recursive: true })
      const snapshot = readdirSync(directory).find((name) =>
        /^snapshot-\d+\.(snap|state)$/.test(name),
      )!
      rmSync(join(directory, snapshot))
      s.start('a')
      await s.stopsWith('a', 'corrupt-log')
      cpSync(join(mirror, snapshot), join(directory, snapshot))
      s.start('a')
      expect(await s.apply('a')).toBe(6)
    },
  },
  {
    title: 'a leader replaces a damaged snapshot that a new member needs',
    advice: { 'notice snapshot-lost': 'this server writes a new one' },
    async follow() {
      const directory = newDirectory()
      const s = await running('a', { snapshotTailBytes: 0, ...on(directory) }, true)
      damage(join(directory, `snapshot-${await s.done(s.node('a').snapshot())}.state`))
      s.start('b', on(newDirectory()))
      await s.change({ voters: ['b'] })
      await s.logs('a', 'snapshot-lost')
      await s.stop('a')
      s.start('a')
      await s.have(1, 'ab')
    },
  },
  {
    title: 'a server with a new id replaces one with a damaged file',
    advice: { 'error corrupt-log': 'give it a new id and a new directory' },
    async follow() {
      const directory = newDirectory()
      const s = await running('abc', (id) => (id === 'c' ? on(directory) : {}), true)
      await s.stop('c')
      damage(join(directory, '00000001.log'))
      s.start('c')
      await s.stopsWith('c', 'corrupt-log')
      await s.have(1, 'ab')
      s.start('d', on(newDirectory()))
      await s.change({ remove: ['c'], voters: ['d'] }, 'ab')
      await s.have(1, 'abd')
    },
  },
  {
    title: 'a single server with a damaged file gets its data from a backup that is whole',
    advice: {
      'error corrupt-log': '#a-damaged-log',
      'trouble A damaged log': 'Restore a backup',
      'error invalid-backup': 'Use another backup',
    },
    async follow() {
      const directory = newDirectory()
      const s = await running('a', on(directory), true)
      const backup = await backupOf(s)
      await s.stop('a')
      damage(join(directory, '00000001.log'))
      s.start('a')
      await s.stopsWith('a', 'corrupt-log')
      const cut = () => restoreCluster(memory(), { backup: backup.subarray(0, -1) })
      gotError('invalid-backup', await outcomeOf(cut))
      const restored = on(newDirectory())
      await restoreCluster(restored.storage!, { backup })
      s.start('a', restored)
      await s.have(1)
    },
  },
  {
    title: 'a node gets its directory when the other one stops',
    advice: { 'error directory-locked': 'Stop that node first' },
    async follow() {
      const directory = newDirectory()
      const first = await running('a', on(directory), true)
      const second = new Servers('a', () => on(directory), true)
      second.start('a')
      await second.stopsWith('a', 'directory-locked')
      await first.stop('a')
      second.start('a')
      await second.have(1)
    },
  },
  {
    title: 'a server starts with its own id and its own cluster',
    advice: {
      'error wrong-server': 'Start each server with its own directory',
      'error wrong-cluster': 'Correct the option `cluster`',
    },
    async follow() {
      const directory = newDirectory()
      const s = await running('a', on(directory, { cluster: 'shop' }), true)
      await s.stop('a')
      s.start('b', on(directory, { cluster: 'shop' }))
      await s.stopsWith('b', 'wrong-server')
      await s.stop('b')
      s.start('a', on(directory, { cluster: 'shpo' }))
      await s.stopsWith('a', 'wrong-cluster')
      await s.stop('a')
      s.start('a', on(directory, { cluster: 'shop' }))
      await s.have(1)
    },
  },
]
