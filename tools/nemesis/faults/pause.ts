import type { Fault } from './fault.ts'

/**
 * Stops the victims with SIGSTOP, and continues them with SIGCONT. Effects: processes that the kernel
 * reported as stopped.
 */
export const pause: Fault = ({ victims }) => {
  for (const server of victims) server.signal('SIGSTOP')
  return () => {
    const stopped = victims.filter((server) => server.processState === 'T').length
    for (const server of victims) server.signal('SIGCONT')
    return stopped
  }
}
