// The ways to V8's collector of garbage that need no flag.
import type { Collector } from './collect.ts'

export const collectorOfProcess = (limit: number): Collector => ({
  read() {
    let [young, unused, capacity, room, gaps] = [0, 0, 0, limit, 0]
    for (const space of process.getBuiltinModule('node:v8').getHeapSpaceStatistics()) {
      if (space.space_name === 'new_space') {
        unused = space.space_available_size
        capacity = unused + space.space_used_size
      }
      if (space.space_name.startsWith('new_')) young += space.space_used_size
      else {
        room -= space.space_size
        gaps += space.space_size - space.space_used_size
      }
    }
    return { young, capacity, room, gaps, isTight: young + unused > room }
  },
  next,
  finish,
})

/** Collects in small steps. `gc()` would stop a server with a large heap for long enough to cause an election. */
function next(when: 'eager' | 'lazy'): Promise<unknown> {
  // Node.js warns that the function is experimental, which an operator cannot act on.
  const emitWarning: unknown = Reflect.get(process, 'emitWarning')
  process.emitWarning = () => undefined
  try {
    const execution = when === 'eager' ? when : 'default'
    return process.getBuiltinModule('node:vm').measureMemory({ execution })
  } finally {
    Object.assign(process, { emitWarning })
  }
}

/** A session within the thread opens no port. */
function finish(): void {
  try {
    const session = new (process.getBuiltinModule('node:inspector').Session)()
    session.connect()
    // V8 holds a lock of the session during the callback.
    session.post('HeapProfiler.collectGarbage', () => setImmediate(() => session.disconnect()))
  } catch {
    // A build or the permission model can leave the inspector out. The collection then goes on in steps.
  }
}
