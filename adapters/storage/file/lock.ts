import { createHash, randomUUID } from 'node:crypto'
import { connect, createServer, type Server } from 'node:net'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { DirectoryLocked, StorageError } from '../../../lib/protocol/errors.ts'
import {
  codeOf,
  nodeFileSystem as files,
  O_CREAT,
  O_NONBLOCK,
  O_RDONLY,
  O_RDWR,
} from '../../disk/fileSystem.ts'
import { LOCAL_FILE_SYSTEMS } from '../../disk/freeSpace.ts'
import { closeOwnFiles } from '../../disk/privateFiles.ts'
import { logThread } from '../../disk/thread.ts'
import { awaitDeadHolder, renewLiveness, LIVENESS_FILE, type Release } from './livenessFile.ts'

/** A subscription of this process that uses a directory. */
interface Holder {
  readonly isLeaving: () => boolean
  readonly released: Promise<void>
}

/** A lock that the kernel releases when the process dies. */
interface KernelLock {
  readonly release: Release
  /** Equal for all processes that can see each other's kernel locks. */
  readonly reach: string
  /** Whether every process of this machine can see the lock. */
  readonly isSeenByAll: boolean
}

/** What any release has put into a data directory, apart from the lock: see docs/internals/file-format.md. */
const OWN_NAMES =
  /^(00\d{6,}\.log|snapshot-\d+\.(snap|state)|replaced-\d+\.backup|identity|failures|replica\.json)(\.new|(\.\d+)?\.broken)?$|^(bookmark|log-end|disk-lost|member|second-cluster|kept|damaged-\d+(\.new)?|lost-cluster(\.\d+)?|(data|lock)\.mdb)$/

/** All copies of this module share one list: a bundler, or `require` beside `import`, loads it more than once. */
const HOLDERS = Symbol.for('rxraft.directories')
const shared = globalThis as { [HOLDERS]?: Map<string, Holder> }
const holders = (shared[HOLDERS] ??= new Map())

/**
 * Locks a directory for one subscription, and closes its files to other users. Resolves with a function that releases the lock.
 *
 * Rejects with `DirectoryLocked` if another one has it. If a subscription of this process is about to release
 * it, the function waits for that. Calls `lost` if this process was suspended so long that another machine
 * took the directory.
 *
 * | holder                           | how it is detected                                     | after it dies   |
 * | -------------------------------- | ------------------------------------------------------ | --------------- |
 * | a process of this machine        | Linux: an abstract socket, named after the directory's device and inode. Windows: a named pipe. macOS and the BSDs: a locked file | free at once |
 * | a container with its own network | Linux: a socket in the directory, open to every user   | free at once    |
 * | another machine                  | a liveness file in the directory, renewed each second  | free after 15 s |
 *
 * The liveness file is written only if another machine may share the directory, or if sockets cannot be
 * created in it.
 *
 * Limits: two containers that start within a few milliseconds of each other may both get the lock. Another
 * user of the machine can bind the socket's name first; then the node does not start, but no data is harmed.
 * If Bun and another runtime start at the same moment, both may be refused.
 */
export async function lockDirectory(
  directory: string,
  isLeaving: () => boolean,
  lost: () => void = () => {},
): Promise<Release> {
  const key = await files.identify(directory)
  for (let holder = holders.get(key); holder !== undefined; holder = holders.get(key)) {
    if (!holder.isLeaving()) throw new DirectoryLocked(directory, false, true)
    await holder.released
  }
  let resolveReleased = (): void => {}
  const released = new Promise<void>((resolve) => (resolveReleased = resolve))
  holders.set(key, { isLeaving, released })
  const removeHolder = (): void => {
    holders.delete(key)
    resolveReleased()
  }
  try {
    const kernelLock = await acquireKernelLock(directory, key)
    const release = await extendLock(directory, kernelLock, isLeaving, lost)
    await closeOwnFiles(logThread, directory, (name) => OWN_NAMES.test(name))
    return () => release().finally(removeHolder)
  } catch (error) {
    removeHolder()
    throw error
  }
}

/** Extends a kernel lock to processes that cannot see it. Releases it if one of them has the directory. */
async function extendLock(
  directory: string,
  { release, reach, isSeenByAll }: KernelLock,
  isLeaving: () => boolean,
  lost: () => void,
): Promise<Release> {
  try {
    await awaitDeadHolder(directory, reach, isLeaving)
    if (isSeenByAll && (await isLocal(directory))) return release
    const stopRenewing = await renewLiveness(directory, reach, lost)
    return () => stopRenewing().finally(release)
  } catch (error) {
    await release()
    throw error
  }
}

async function isLocal(directory: string): Promise<boolean> {
  // The real path of a network drive begins with the name of its server.
  if (process.platform === 'win32') return !(await files.realPath(directory)).startsWith('\\\\')
  return process.platform === 'linux' && LOCAL_FILE_SYSTEMS.includes(await files.typeOf(directory))
}

/** Whether a node uses the directory, without locking it; `undefined` if that cannot be checked. */
export async function isHeld(directory: string): Promise<boolean | undefined> {
  const key = await files.identify(directory)
  if (holders.has(key) || (await isKernelLocked(directory, socketName(key)))) return true
  const hasLivenessFile = (await files.list(directory)).includes(LIVENESS_FILE)
  return hasLivenessFile || !CAN_CHECK.includes(process.platform) ? undefined : false
}

/** Platforms where a lock can be seen without taking it. */
const CAN_CHECK: readonly string[] = ['linux', 'android', 'win32']

async function isKernelLocked(directory: string, name: string): Promise<boolean> {
  if (process.platform === 'win32') return (await findListener(pipeAddress(name))) !== 'none'
  if (!CAN_CHECK.includes(process.platform)) return false
  const { own, other } = abstractAddresses(name)
  return (
    (await findListener(own)) !== 'none' ||
    (await isBound(other)) ||
    (await isLockSocketAlive(directory))
  )
}

const socketName = (key: string): string =>
  `rxraft-${createHash('sha256').update(key).digest('hex')}`

const IS_BUN = process.versions.bun !== undefined

/**
 * No address suits every runtime: Node.js 20 pads each one to 108 bytes with zeros, later versions pad none, and Bun
 * refuses 108 bytes. So Bun binds 107 bytes, all others bind 108, and each side looks for the address of the other.
 */
function abstractAddresses(name: string): { readonly own: string; readonly other: string } {
  const full = `\0${name.padEnd(107, '-')}`
  const short = full.slice(0, -1)
  return IS_BUN ? { own: short, other: full } : { own: full, other: short }
}

/** Finds an abstract address to which this runtime cannot connect. Without the table, the socket `lock` decides. */
async function isBound(address: string): Promise<boolean> {
  const sockets = await files.readText('/proc/net/unix').catch(() => '')
  return sockets.includes(` @${address.slice(1)}\n`)
}

const pipeAddress = (name: string): string => `\\\\.\\pipe\\${name}`

const seenByHost = (release: Release): KernelLock => ({
  release,
  reach: hostname(),
  isSeenByAll: true,
})

async function acquireKernelLock(directory: string, key: string): Promise<KernelLock> {
  const name = socketName(key)
  switch (process.platform) {
    case 'linux':
    case 'android':
      return lockOnLinux(directory, name)
    case 'win32':
      return seenByHost(await lockSocket(directory, pipeAddress(name)))
    case 'darwin':
    case 'freebsd':
    case 'netbsd':
    case 'openbsd':
      return lockOnBsd(directory)
    default:
      throw new StorageError(`rxraft cannot lock directories on ${process.platform}`)
  }
}

async function lockOnLinux(directory: string, name: string): Promise<KernelLock> {
  const { own, other } = abstractAddresses(name)
  const closeAbstract = await lockSocket(directory, own)
  let release = closeAbstract
  try {
    if (await isBound(other)) throw new DirectoryLocked(directory)
    const kernel = (await files.readText('/proc/sys/kernel/random/boot_id')).trim()
    const closeSocket = await listenLockSocket(directory)
    if (closeSocket !== undefined) release = () => closeSocket().finally(closeAbstract)
    // Earlier releases do not look for Bun's address. One that binds after this check finds the socket `lock`.
    if (IS_BUN && (await isBound(other))) throw new DirectoryLocked(directory)
    if (closeSocket !== undefined) return { release, reach: kernel, isSeenByAll: true }
    // Processes see abstract sockets only of their own network namespace.
    const network = await files.readLink('/proc/self/ns/net')
    return { release, reach: `${kernel} ${network}${IS_BUN ? ' bun' : ''}`, isSeenByAll: false }
  } catch (error) {
    await release()
    throw error
  }
}

async function lockSocket(directory: string, path: string): Promise<Release> {
  try {
    return await listen(path)
  } catch (error) {
    throw codeOf(error) === 'EADDRINUSE' ? new DirectoryLocked(directory) : error
  }
}

/**
 * Listens on a socket in the directory, for containers that cannot see the abstract socket. Replaces the
 * socket of a dead process. Resolves with `undefined` if sockets cannot be created there.
 */
async function listenLockSocket(directory: string): Promise<Release | undefined> {
  const fd = await files.open(directory, O_RDONLY)
  // Use the descriptor: a long path does not fit into a socket address.
  const path = `/proc/self/fd/${fd}/lock`
  try {
    const listener = await findListener(path)
    if (listener !== 'none') throw new DirectoryLocked(directory, listener === 'hidden')
    await files.remove(path).catch(() => {})
    const closeSocket = await listen(path).catch(() => undefined)
    if (closeSocket !== undefined) {
      // A container may run as another user, and has to connect to check the lock.
      await files.changeMode(path, 0o777).catch(() => {})
      return () => closeSocket().finally(() => files.close(fd))
    }
  } catch (error) {
    await files.close(fd)
    throw error
  }
  await files.close(fd)
  return undefined
}

/** Whether a process listens on the socket in the directory. */
async function isLockSocketAlive(directory: string): Promise<boolean> {
  const fd = await files.open(directory, O_RDONLY)
  try {
    return (await findListener(`/proc/self/fd/${fd}/lock`)) !== 'none'
  } finally {
    await files.close(fd)
  }
}

/** A runtime may drop a flag that it does not know. Then a second lock succeeds, and only the liveness file protects. */
async function lockOnBsd(directory: string): Promise<KernelLock> {
  const release = await lockFile(directory)
  const releaseSecond = await lockFile(directory).catch(() => undefined)
  if (releaseSecond === undefined) return seenByHost(release)
  await releaseSecond()
  return { release, reach: randomUUID(), isSeenByAll: false }
}

/** Flag of open(2) on macOS and the BSDs that locks the file. */
const O_EXLOCK = 0x20

async function lockFile(directory: string): Promise<Release> {
  try {
    const fd = await files.open(join(directory, 'lock'), O_RDWR | O_CREAT | O_NONBLOCK | O_EXLOCK)
    return () => files.close(fd)
  } catch (error) {
    throw codeOf(error) === 'EAGAIN' ? new DirectoryLocked(directory) : error
  }
}

/** Listens on a socket or pipe, without keeping the process alive. */
function listen(path: string): Promise<Release> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy())
    server.on('error', reject)
    // Otherwise workers of a `node:cluster` would share the socket and all get the lock.
    server.listen({ path, exclusive: true }, () => resolve(() => close(server)))
    server.unref()
  })
}

const close = (server: Server): Promise<void> =>
  new Promise((resolve) => server.close(() => resolve()))

/** `hidden`: this user lacks the permission to connect. */
function findListener(path: string): Promise<'none' | 'some' | 'hidden'> {
  return new Promise((resolve) => {
    const socket = connect(path)
    socket.once('connect', () => {
      socket.destroy()
      resolve('some')
    })
    // With any other error, such as that of an overloaded process, assume that the socket is in use.
    socket.once('error', (error) => {
      const code = codeOf(error)
      if (['ENOENT', 'ECONNREFUSED'].includes(code)) resolve('none')
      else resolve(['EACCES', 'EPERM'].includes(code) ? 'hidden' : 'some')
    })
  })
}
