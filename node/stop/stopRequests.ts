// The ways in which a terminal or a supervisor asks this process to stop.
import { EMPTY, filter, fromEvent, type Observable } from 'rxjs'

/** Windows never sends `SIGTERM`. It has `SIGBREAK` for Ctrl-Break, and `SIGHUP` before it ends the programs of a closed console. */
const OF_WINDOWS = ['SIGBREAK', 'SIGHUP']

const CATCHABLE = /^SIG(?!KILL|STOP)/

/** pm2 gives each process a channel. Asking for that first spares Deno a permission for variables. */
const pm2Variables = (): Readonly<Record<string, string | undefined>> | undefined =>
  globalThis.process?.send !== undefined && globalThis.process?.env.pm_id !== undefined
    ? globalThis.process?.env
    : undefined

/** The signals that ask this process to stop. For rxraft's own entry points: it may change in any release. */
export function stopSignals(): string[] {
  const ofSystem = globalThis.process?.platform === 'win32' ? OF_WINDOWS : []
  const all = new Set(['SIGTERM', 'SIGINT', ...ofSystem, pm2Variables()?.PM2_KILL_SIGNAL ?? ''])
  return [...all].filter((name) => CATCHABLE.test(name))
}

/** Emits when pm2 sends a message in place of its signal. For rxraft's own entry points: it may change in any release. */
export const stopMessages = (): Observable<unknown> =>
  // A variable that only pm2's daemon has can switch these on, so no setting of this process counts.
  pm2Variables() === undefined
    ? EMPTY
    : fromEvent(globalThis.process, 'message', (it: unknown) => it === 'shutdown').pipe(
        filter(Boolean),
      )
