import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import type { Call, Journal } from './journal.ts'

/** What outlives a crash: all that was written, or only what was synced. */
interface Survival {
  readonly bytes: 'written' | 'synced'
  readonly names: 'written' | 'synced'
}

export const CRASHES = {
  kill: { bytes: 'written', names: 'written' },
  'power-cut': { bytes: 'synced', names: 'synced' },
  // A file system may store a rename before the bytes of its file.
  'power-cut-keeping-names': { bytes: 'synced', names: 'written' },
} as const satisfies Record<string, Survival>

export type Crash = keyof typeof CRASHES

/** Each path with its bytes, or with `undefined` for a directory. A directory comes before its files. */
export type Image = readonly (readonly [path: string, bytes: Buffer | undefined])[]

class File {
  constructor(
    public written: Buffer = Buffer.alloc(0),
    public synced: Buffer = written,
  ) {}

  sync(): void {
    this.synced = this.written
  }
}

class Directory {
  readonly written = new Map<string, File | Directory>()
  synced = new Map(this.written)

  sync(): void {
    this.synced = new Map(this.written)
  }
}

/** Disks that promise what POSIX does, and no more: the sync of a file does not store its name. */
export class DiskModel {
  readonly #root: Directory
  readonly #open = new Map<number, File | Directory>()

  /** All that is in `folder` counts as synced. */
  constructor(folder: string) {
    this.#root = load(folder)
  }

  replay(journal: Journal): this {
    for (const line of journal)
      if (line.type === 'call' && line.result >= 0 && !line.path.startsWith('/')) this.#apply(line)
    return this
  }

  /** What a crash at this moment leaves of a disk. */
  image(disk: 'own' | 'peer', crash: Crash): Image {
    return imageOf(disk, this.#find(disk), CRASHES[crash])
  }

  #apply(call: Call): void {
    const { name, path, to, fd, result, offset } = call
    if (name === 'mkdir') this.#link(path, new Directory())
    if (name === 'create') this.#link(path, new File())
    if (name === 'create' || name === 'open') this.#open.set(result, this.#find(path))
    if (name === 'rename' || name === 'link') this.#link(to, this.#find(path))
    if (name === 'rename' || name === 'remove') this.#parent(path).written.delete(basename(path))
    if (name === 'sync') this.#open.get(fd)!.sync()
    const file = this.#open.get(call.truncates ? result : fd) as File
    if (name === 'truncate' || call.truncates) file.written = Buffer.concat([file.written], offset)
    if (name === 'write') file.written = afterWrite(file.written, call)
    if (call.isDurable) file.synced = afterWrite(file.synced, call)
  }

  #link(path: string, node: File | Directory): void {
    this.#parent(path).written.set(basename(path), node)
  }

  #parent = (path: string) => this.#find(dirname(path)) as Directory

  #find(path: string): File | Directory {
    const node = path === '.' ? this.#root : this.#parent(path).written.get(basename(path))
    if (node === undefined) throw new Error(`shim.c has missed the call that made ${path}`)
    return node
  }
}

function afterWrite(before: Buffer, { offset, hex, result }: Call): Buffer {
  const after = Buffer.alloc(Math.max(before.length, offset + result))
  before.copy(after)
  after.write(hex, offset, 'hex')
  return after
}

function load(folder: string): Directory {
  const directory = new Directory()
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = `${folder}/${entry.name}`
    if (entry.isDirectory()) directory.written.set(entry.name, load(path))
    if (entry.isFile()) directory.written.set(entry.name, new File(readFileSync(path)))
  }
  directory.sync()
  return directory
}

function imageOf(path: string, node: File | Directory, survival: Survival): Image {
  if (node instanceof File) return [[path, node[survival.bytes]]]
  const entries = [...node[survival.names]].sort(([a], [b]) => (a < b ? -1 : 1))
  return [
    [path, undefined],
    ...entries.flatMap(([name, child]) => imageOf(`${path}/${name}`, child, survival)),
  ]
}

export function writeImage(folder: string, image: Image): void {
  for (const [path, bytes] of image)
    if (bytes === undefined) mkdirSync(`${folder}/${path}`, { recursive: true })
    else writeFileSync(`${folder}/${path}`, bytes)
}

/** The paths that differ. SQLite changes its index of the WAL through memory, and builds it anew after a crash. */
export function differences(one: Image, other: Image): string[] {
  const lacking = (from: Image, to: Image): string[] =>
    from
      .filter(
        ([path, a]) => !to.some(([same, b]) => path === same && (a && b ? a.equals(b) : a === b)),
      )
      .map(([path]) => path)
  const paths = new Set([...lacking(one, other), ...lacking(other, one)])
  return [...paths].filter((path) => !path.endsWith('-shm'))
}
