import { readFileSync } from 'node:fs'

/** The threads besides this one that run or wait for a core: see proc_loadavg(5). Other systems report none. */
export const readyThreads = (): number =>
  process.platform === 'linux'
    ? parseInt(readFileSync('/proc/loadavg', 'utf8').split(' ')[3]!) - 1
    : 0
