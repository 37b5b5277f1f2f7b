import type { Fault } from './fault.ts'

/**
 * Makes writes and flushes of the log fail with EIO, half of them after they took effect. The victims must
 * stop; they restart after the fault. Effects: failed writes and flushes.
 */
export const failingFsync: Fault = ({ victims, strength }) => {
  const before = victims.map(({ faults }) => faults.failedFlushes)
  const excuses = victims.map((server) => server.excuse())
  const releases = victims.map((server) => server.hold())
  for (const { faults } of victims) faults.failFlushes(strength < 0.5 ? 'fails' : 'lies')
  return () => {
    for (const { faults } of victims) faults.mendFlushes()
    const failed = victims.map(({ faults }, i) => faults.failedFlushes - before[i]!)
    for (const release of releases) release()
    for (const stop of excuses) stop()
    return failed.reduce((sum, count) => sum + count, 0)
  }
}
