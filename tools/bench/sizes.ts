/** `npx tsx tools/bench/sizes.ts`: prints the package's size and the JavaScript calls of a few requests, beside those of the last release. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { compile } from '../rig/bundle.ts'
import { freePorts } from '../rig/ports.ts'
import { LAST_RELEASE, sourcesOf } from '../rig/released.ts'

type Counts = Readonly<Record<string, number>>

interface Packed {
  readonly size: number
  readonly files: readonly { readonly path: string; readonly size: number }[]
}

const MANUAL = /^(docs\/|examples\/|(?!README)\w+\.md$)/

const output = (cwd: string, program: string, ...args: string[]): string =>
  execFileSync(program, args, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 26 })

/** Builds the package if needed. */
function sizesOf(root: string): Counts {
  const [{ size, files }] = JSON.parse(output(root, 'npm', 'pack', '--dry-run', '--json')) as [
    Packed,
  ]
  const kB = (isManual: boolean) =>
    files.reduce((sum, it) => sum + (MANUAL.test(it.path) === isManual ? it.size : 0), 0) / 1000
  return {
    'kB of the tarball': size / 1000,
    'kB of code, unpacked': kB(false),
    'kB of the manual, unpacked': kB(true),
  }
}

/** The program counts the calls of the package that it lies in. */
async function callsOf(program: string, data: string): Promise<Counts> {
  mkdirSync(data)
  const ports = (await freePorts(4)).map(String)
  // An optimizing compiler inlines functions, whose calls V8 then does not count.
  const json = output('.', process.execPath, '--no-opt', '--no-maglev', program, data, ...ports)
  const costs = Object.entries(JSON.parse(json) as Record<string, { calls: number }>)
  return Object.fromEntries(costs.map(([name, { calls }]) => [`calls of ${name}`, calls]))
}

function print(before: Counts, now: Counts): void {
  const row = (name: string, ...cells: string[]) =>
    console.log(name.padEnd(30) + cells.map((cell) => cell.padStart(10)).join(''))
  const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
  const percent = new Intl.NumberFormat('en', {
    style: 'percent',
    signDisplay: 'exceptZero',
    minimumFractionDigits: 1,
  })
  row('', LAST_RELEASE, 'now', 'change')
  for (const [name, count] of Object.entries(now)) {
    const old = before[name]!
    row(name, whole.format(old), whole.format(count), percent.format(count / old - 1))
  }
}

const folder = mkdtempSync(join(tmpdir(), 'rxraft-sizes-'))
try {
  const released = join(folder, 'released')
  cpSync(sourcesOf(LAST_RELEASE), released, { recursive: true })
  output(released, 'npm', 'ci', '--ignore-scripts', '--no-audit')
  const program = compile('spec/e2e/costs/cluster.ts', { rxraft: 'dist' })
  const copy = join(released, 'costs.mjs')
  copyFileSync(program, copy)
  print(
    { ...sizesOf(released), ...(await callsOf(copy, join(folder, 'before'))) },
    { ...sizesOf('.'), ...(await callsOf(program, join(folder, 'now'))) },
  )
} finally {
  rmSync(folder, { recursive: true, force: true })
}
