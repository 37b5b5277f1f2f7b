import { statSync } from 'node:fs'
import type { TlsFiles } from '../../extensions/admin/http/httpServer.ts'
import { checkPair, readCertificates, readKey } from './pem.ts'

/**
 * Returns a function that reads the files, and reads them again only after they have changed. It
 * throws an `Error` that names the file and what is wrong with it.
 */
export function certificateFiles<CA extends string | undefined>(
  paths: TlsFiles<CA>,
): () => TlsFiles<CA> {
  const { ca, cert, key } = paths
  const all = [ca, cert, key].filter((path) => path !== undefined)
  let seen = ''
  let shown: TlsFiles<CA> | undefined
  return () => {
    const now = all.map(versionOf).join()
    if (shown !== undefined && now === seen) return shown
    const read = { cert: readCertificates(cert), key: readKey(key) }
    checkPair(read.cert, read.key, `${cert} and ${key}`)
    shown = { ca: (ca === undefined ? undefined : readCertificates(ca)) as CA, ...read }
    seen = now
    return shown
  }
}

/**
 * Returns the last result if reading fails. So a server keeps its certificate while a renewed one
 * is invalid; `renewals` reports the reason.
 */
export function keepLast<T>(read: () => T): () => T {
  let last = read()
  return () => {
    try {
      last = read()
    } catch {
      // The files may be half written.
    }
    return last
  }
}

/** Changes whenever the file is written or replaced. */
function versionOf(path: string): string {
  const { ino, mtimeMs, size } = statSync(path)
  return [ino, mtimeMs, size].join(' ')
}
