/** Takes a core whenever fewer threads than its argument want one, for as long as its parent lives. */
import { readyThreads } from './load.ts'

const SPELL_MS = 100

const [parent, wanted] = [process.ppid, Number(process.argv[2])]
const never = new Int32Array(new SharedArrayBuffer(4))

while (process.ppid === parent) {
  if (readyThreads() >= wanted) Atomics.wait(never, 0, 0, SPELL_MS)
  else for (const end = performance.now() + SPELL_MS; performance.now() < end;) continue
}
