import { appendFileSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { afterAll, expect } from 'vitest'

const TICKS_PER_SECOND = 100

/** Of this process, and of its children that have ended: the fields 14 to 17 in proc_pid_stat(5). Only Linux has them. */
function processorSeconds(): number {
  const fromThird = readFileSync('/proc/self/stat', 'utf8').replace(/.*\) /, '').split(' ')
  return fromThird.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND
}

/** Appends a line to `file`: the processor seconds of the next spec, with its imports and children, and its path. */
export function recordProcessorTime(file: string): void {
  const before = processorSeconds()
  afterAll(() => {
    const path = relative('.', expect.getState().testPath!)
    appendFileSync(file, `${(processorSeconds() - before).toFixed(1).padStart(6)} s  ${path}\n`)
  })
}
