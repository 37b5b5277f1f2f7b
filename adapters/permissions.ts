import { messageOf } from '../lib/protocol/errors.ts'

const FLAGS: Readonly<Record<string, string>> = {
  FileSystemRead: '--allow-fs-read',
  FileSystemWrite: '--allow-fs-write',
  WorkerThreads: '--allow-worker',
}

function flagFor(error: unknown): string | undefined {
  const { code, permission = '', resource } = Object(error) as Partial<Record<string, string>>
  if (code === 'ERR_DLOPEN_DISABLED') return '--allow-addons'
  if (code !== 'ERR_ACCESS_DENIED') return undefined
  // No flag allows a call such as `fsync`, but a thread may make it.
  const flag = FLAGS[permission || 'WorkerThreads']
  return resource && permission.startsWith('File') ? `${flag}=${resource}` : flag
}

/** The message of an error, with the flag that it lacks under the permission model of Node.js. */
export function messageWithFlag(error: unknown): string {
  const [message, flag] = [messageOf(error), flagFor(error)]
  return flag === undefined ? message : `${message.replace(/\.$/, '')}: start Node.js with ${flag}`
}
