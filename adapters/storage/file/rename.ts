import { promises as fs } from 'node:fs'
import { defer, firstValueFrom, retry, throwError, timer } from 'rxjs'

const RETRIES = 100
const RETRY_DELAY_MS = 50

const isOpenElsewhere = ({ code = '' }: NodeJS.ErrnoException): boolean =>
  process.platform === 'win32' && ['EPERM', 'EACCES', 'EBUSY'].includes(code)

/** Windows refuses a rename while a virus scanner or `rxraft inspect` reads the target, so this waits up to 5 s for them. */
export function rename(from: string, to: string): Promise<void> {
  const delay = (error: NodeJS.ErrnoException) =>
    isOpenElsewhere(error) ? timer(RETRY_DELAY_MS) : throwError(() => error)
  return firstValueFrom(defer(() => fs.rename(from, to)).pipe(retry({ count: RETRIES, delay })))
}
