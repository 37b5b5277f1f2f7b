import { parseArgs } from 'node:util'
import { kinds, type Kind } from './kinds.ts'

export const USAGE = `npm run nemesis -- [options]

Real servers under real faults: kill, pause, cut, one-way cut, packet loss, clock jump, full disk, failing fsync.

  --minutes M     total time with faults (default 5)
  --nodes 3|5     number of servers (default: half of the time 3, then 5)
  --seed N        seed of the schedule and of the clients (default 1)
  --only KIND[,…] inject only these faults: ${kinds.join(', ')}
  --sqlite        test SQLite machines under kill -9 instead of the store; needs no root
  --threads       test rxraft/thread instead: block the applications of replicas; needs no root
  --loopback      run servers on 127.0.0.1, without the faults that need root
  --json          print the result as one line of JSON
  --jobs          test rxraft/coordination instead: kill servers and workers of a queue (needs no root)
  --count N       with --jobs: number of jobs (default 100000)
  --help          print this text

Needs root. On Debian, install: apt-get update && apt-get install -y \\
  iproute2 iptables libfaketime gcc libc6-dev util-linux e2fsprogs mount
Faults that this machine cannot inject are listed and left out. Exit code: 0 clean, 1 wrong, 2 not tested.`

export interface Options {
  readonly minutes: number
  /** Cluster sizes, tested one after the other. */
  readonly sizes: readonly number[]
  readonly seed: number
  /** The number of jobs, in a test of jobs. */
  readonly jobs: number | undefined
  readonly only: readonly Kind[]
  readonly sqlite: boolean
  readonly threads: boolean
  readonly loopback: boolean
  readonly json: boolean
}

/** Reads the command line. Returns `undefined` if it asks for help, and throws for invalid options. */
export function parse(args: readonly string[]): Options | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      minutes: { type: 'string', default: '5' },
      nodes: { type: 'string' },
      jobs: { type: 'boolean', default: false },
      count: { type: 'string' },
      seed: { type: 'string', default: '1' },
      only: { type: 'string' },
      sqlite: { type: 'boolean', default: false },
      threads: { type: 'boolean', default: false },
      loopback: { type: 'boolean', default: false },
      json: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) return undefined
  return {
    minutes: minutesOf(values.minutes),
    sizes: sizesOf(values.nodes),
    jobs: jobsOf(values.jobs, values.count),
    seed: seedOf(values.seed),
    only: values.only?.split(',').map(kindOf) ?? kinds,
    sqlite: values.sqlite,
    threads: values.threads,
    loopback: values.loopback,
    json: values.json,
  }
}

function minutesOf(text: string): number {
  const minutes = Number(text)
  if (minutes > 0 && minutes <= 24 * 60) return minutes
  throw new Error(`--minutes is "${text}": it should be more than 0 and at most 1440`)
}

function sizesOf(text: string | undefined): readonly number[] {
  if (text === undefined) return [3, 5]
  if (text === '3' || text === '5') return [Number(text)]
  throw new Error(`--nodes is "${text}": it should be 3 or 5`)
}

function jobsOf(isWanted: boolean, text: string | undefined): number | undefined {
  if (text === undefined) return isWanted ? 100_000 : undefined
  const count = Number(text)
  if (isWanted && Number.isInteger(count) && count >= 100 && count <= 10_000_000) return count
  throw new Error(`--count is "${text}": it should be from 100 to 10000000, and come with --jobs`)
}

function seedOf(text: string): number {
  const seed = Number(text)
  if (/^\d+$/.test(text) && seed < 2 ** 32) return seed
  throw new Error(`--seed is "${text}": it should be a whole number below 2 ** 32`)
}

function kindOf(name: string): Kind {
  const kind = kinds.find((item) => item === name)
  if (kind !== undefined) return kind
  throw new Error(`--only names "${name}": expected one of ${kinds.join(', ')}`)
}
