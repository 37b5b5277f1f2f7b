/** Keeps the clock in the file of its argument, for as long as its parent lives. */
import { fdatasyncSync, openSync, writeSync } from 'node:fs'
import { cpus } from 'node:os'
import { bytesOf, hostTime, lostAt, TURN_MS, type Reading } from './clock.ts'
import { readyThreads } from './load.ts'

const file = openSync(process.argv[2]!, 'r+')
const [parent, cores] = [process.ppid, Math.max(1, cpus().length)]
const never = new Int32Array(new SharedArrayBuffer(4))

let reading: Reading = { at: hostTime(), lost: 0, rate: 1 }
for (let turn = 0; process.ppid === parent; turn++) {
  const at = hostTime()
  reading = { at, lost: lostAt(at, reading), rate: Math.min(1, cores / readyThreads()) }
  writeSync(file, bytesOf(reading), 0, undefined, 0)
  if (turn === 0) writeSync(1, 'ready\n')
  // A disk that stalls delays the next reading, so the clock stands still.
  fdatasyncSync(file)
  Atomics.wait(never, 0, 0, TURN_MS)
}
