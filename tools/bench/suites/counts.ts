import { execFile, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { bundle } from '../../rig/bundle.ts'
import { freePorts } from '../../rig/ports.ts'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { CountedConfig } from '../subjects/counted.ts'
import type { Suite } from '../suite.ts'

const CALLS = 40

/** Runs a program, and counts something between its calls of `hostname()`. */
interface Counter {
  readonly metric: string
  readonly program: string
  readonly args: (output: string) => readonly string[]
  /** The count before each of these calls, since the one before it. */
  readonly read: (output: string, marks: number) => readonly number[]
}

const COUNTERS: readonly Counter[] = [
  {
    metric: 'system calls',
    program: 'strace',
    args: (output) => ['--follow-forks', '--output', output],
    read: (output, marks) =>
      readFileSync(output, 'utf8')
        .split(/^\d+ +uname\(.*$/m)
        .slice(-marks - 1)
        .map((lines) => lines.match(/^\d+ +\w+\(/gm)?.length ?? 0),
  },
  {
    metric: 'instructions',
    program: 'valgrind',
    args: (output) => [
      '--tool=callgrind',
      '--dump-before=uv_os_gethostname',
      `--callgrind-out-file=${output}`,
    ],
    read: (output, marks) =>
      dumpsOf(output)
        .slice(-marks)
        .map((file) => Number(/^totals: (\d+)/m.exec(readFileSync(file, 'latin1'))![1])),
  },
]

function dumpsOf(output: string): string[] {
  const files: string[] = []
  while (existsSync(`${output}.${files.length + 1}`)) files.push(`${output}.${files.length + 1}`)
  return files
}

export const counts: Suite = {
  name: 'counts',
  about: 'messages, system calls and instructions of all three servers for one call',
  onlyNamed: true,
  run: async (_, { directory: parent }, print) => {
    const directory = mkdtempSync(join(parent, 'counts-'))
    try {
      const script = await bundle(new URL('../subjects/counted.ts', import.meta.url), directory)
      const messages = await runWith([], script, directory)
      const resultsOf = (metric: string, valueOf: (i: number) => number) =>
        messages.map(([name], i) =>
          summarize({ suite: 'counts', case: name, metric, unit: 'a call', values: [valueOf(i)] }),
        )
      const results = resultsOf('messages', (i) => messages[i]![1])
      for (const { metric, program, args, read } of COUNTERS) {
        if (spawnSync(program, ['--version']).status !== 0) {
          print(`${metric} are left out: ${program} is not installed`)
          continue
        }
        const output = join(directory, program)
        await runWith([program, ...args(output)], script, directory)
        const counted = read(output, 2 * messages.length)
        results.push(...resultsOf(metric, (i) => counted[2 * i + 1]! / CALLS))
      }
      print(formatResults(results))
      return results
    } finally {
      rmSync(directory, { recursive: true })
    }
  },
}

/** Returns the messages of each kind of call. The compilers of V8 are off, because their work differs from run to run. */
async function runWith(
  tool: readonly string[],
  script: string,
  parent: string,
): Promise<(readonly [kind: string, messages: number])[]> {
  const directory = mkdtempSync(join(parent, 'run-'))
  const config: CountedConfig = { directory, ports: await freePorts(3), calls: CALLS }
  const node = [process.execPath, '--jitless', '--single-threaded', script, JSON.stringify(config)]
  const [program, ...args] = [...tool, ...node]
  const { stdout } = await promisify(execFile)(program!, args)
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as [string, number])
}
