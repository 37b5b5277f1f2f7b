import { defer, fromEvent, merge } from 'rxjs'

/** Emits when the process is asked to stop. Windows has `SIGBREAK` for Ctrl-Break, and `SIGHUP` for a closed console. */
export const stopSignal$ = defer(() => {
  const names = [
    'SIGINT',
    'SIGTERM',
    ...(process.platform === 'win32' ? ['SIGBREAK', 'SIGHUP'] : []),
  ]
  return merge(...names.map((name) => fromEvent(process, name)))
})
