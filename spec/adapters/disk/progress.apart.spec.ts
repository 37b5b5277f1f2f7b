// Each writer ends on a disk that takes no bytes, names a cause that the system knows, and goes on after a short write.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { firstValueFrom, of } from 'rxjs'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { appendAll } from '../../../adapters/disk/append.ts'
import { overwriteDurably, probeSpace, writeDurably } from '../../../adapters/disk/blocking.ts'
import { pool } from '../../../adapters/disk/calls.ts'
import { fileSystemOn } from '../../../adapters/disk/fileSystem.ts'
import { replaceFile } from '../../../adapters/disk/publish.ts'
import { writeReplaced } from '../../../adapters/storage/replacedStates.ts'
import { appendLine } from '../../../kv/access/files.ts'
import { replaceFile as replaceOutput } from '../../../cli/directory/files.ts'
import { writeMembershipMarker } from '../../../kv/serve/membership/membershipMarker.ts'
import { temporaryDirectories } from '../storage/directories.ts'
import { systemError } from '../storage/faulty.ts'

const directory = temporaryDirectories()
const files = fileSystemOn(pool)
const TEXT =
  Array.from({ length: 2_048 }, (_, i) => `${i} ä`.padEnd(7, '.'))
    .join('')
    .slice(0, -1) + '\n'
const BYTES = Buffer.from(TEXT)
const NAME = 'replaced-1.backup'
const SOURCE = 'package.json'

async function opened(path: string, write: (fd: number) => unknown): Promise<void> {
  const fd = fs.openSync(path, 'w')
  try {
    await write(fd)
  } finally {
    fs.closeSync(fd)
  }
}

/** Each writes `BYTES`, unless it names others. */
const WRITERS: [string, (path: string) => unknown, Buffer?][] = [
  [
    'an append, as of a log or a snapshot',
    (path) => opened(path, (fd) => appendAll(files, fd, BYTES)),
  ],
  ['the zeros of a segment', (path) => files.preallocate(path, 16_384, 0), Buffer.alloc(16_384)],
  ['a replaced file, such as the identity', (path) => replaceFile(files, path, BYTES)],
  ['a text, such as a lock', (path) => files.writeText(path, TEXT, 'wx')],
  ['a line in place', (path) => opened(path, (fd) => files.overwrite(fd, TEXT))],
  ['a copy', (path) => files.copy(SOURCE, path), fs.readFileSync(SOURCE)],
  ['a note of damage', (path) => writeDurably(path, TEXT)],
  ['a mended page of SQLite', (path) => opened(path, (fd) => overwriteDurably(fd, BYTES, 0))],
  ['the backup before a repair', (path) => writeReplaced(join(path, '..'), Readable.from([BYTES]))],
  [
    'a file of the program, such as a backup',
    (path) => replaceOutput(path, (write) => write(BYTES)),
  ],
  ['a line of the access file', (path) => appendLine(path, TEXT.slice(0, -1))],
]

/** `room` returns how many bytes the disk takes at a position, or throws. */
function limitWrites(room: (position: number) => number): void {
  const { writeSync } = fs
  let calls = 0
  const write = (fd: number, bytes: Buffer, at = 0, length = bytes.length - at, to?: number) => {
    if (++calls > 100) throw new Error('a loop spins')
    const most = Math.min(length, room(to ?? fs.fstatSync(fd).size))
    return writeSync(fd, bytes, at, most, to)
  }
  vi.spyOn(fs, 'writeSync').mockImplementation(write as never)
  vi.spyOn(fs, 'write').mockImplementation((...given: unknown[]) => {
    const done = given.pop() as (error: unknown, written?: number) => void
    Promise.resolve(given as Parameters<typeof write>)
      .then((it) => write(...it))
      .then((written) => done(null, written), done)
  })
  syncBuiltinESMExports()
}

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

function newPath(): string {
  const folder = directory()
  fs.mkdirSync(folder, { recursive: true })
  return join(folder, NAME)
}

describe.each(WRITERS.map(([name, write, bytes = BYTES]) => [name, write, bytes] as const))(
  '%s',
  (_, write, bytes) => {
    const writing = async (path = newPath()) => await write(path)

    it.each([0, 5_000])('fails if the disk takes nothing beyond byte %d', async (limit) => {
      limitWrites((position) => Math.max(0, limit - position))
      await expect(writing()).rejects.toThrow('a write makes no progress')
    })

    it.each(['ENOSPC', 'EFBIG'])('fails with %s if that ends it within a block', async (code) => {
      limitWrites((position) => {
        if (position >= 5_000) throw systemError(code)
        return 5_000 - position
      })
      await expect(writing()).rejects.toThrow(code)
    })

    it('is whole after short writes', async () => {
      const path = newPath()
      const first = [100]
      limitWrites(() => first.pop() ?? 5_000)
      await writing(path)
      expect(fs.readFileSync(path).equals(bytes)).toBe(true)
    })
  },
)

it('a probe for space ends on a disk that takes no bytes', () => {
  limitWrites(() => 0)
  expect(String(probeSpace(newPath(), 100))).toContain('a write makes no progress')
})

it('a copy keeps the mode of its file, and a failed one leaves nothing', async () => {
  const [from, to, failed] = [newPath(), newPath(), newPath()]
  const bytes = Buffer.alloc(2_500_000, TEXT)
  fs.writeFileSync(from, bytes, { mode: 0o600 })
  await files.copy(from, to)
  expect(fs.readFileSync(to).equals(bytes)).toBe(true)
  expect(fs.statSync(to).mode).toBe(fs.statSync(from).mode)
  limitWrites(() => 0)
  await expect(files.copy(from, failed)).rejects.toThrow('no progress')
  expect(fs.existsSync(failed)).toBe(false)
})

it('a server says why it cannot note that it is a member', async () => {
  const members = {
    index: 1,
    voters: ['a'],
    learners: [],
    witnesses: [],
    outgoing: [],
    addresses: {},
  }
  const node = { status$: of({ id: 'a', commitIndex: 1, members }) }
  const line = await firstValueFrom(writeMembershipMarker(node as never, directory()))
  expect(line.code).toBe('member-file-failed')
  expect(line.message).toContain('ENOENT')
})

it('the product calls no function of Node.js that repeats a write without progress', () => {
  const REPEATS =
    /\b((write|append|copy)FileSync|appendFile|cpSync|createWriteStream)\(|\.(write|copy)File\(|import \{[^}]*\b(writeFile|copyFile|cp)\b[^}]*\} from 'node:fs/
  const sources = ['lib', 'operators', 'node', 'adapters', 'extensions', 'kv', 'cli'].flatMap(
    (folder) =>
      fs.readdirSync(folder, { recursive: true }).map((name) => join(folder, String(name))),
  )
  const calls = (path: string) =>
    path.endsWith('.ts') && REPEATS.test(fs.readFileSync(path, 'utf8'))
  expect(sources.filter(calls)).toEqual([])
})
