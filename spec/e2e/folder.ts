import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { blocksOf } from '../docs/blocks.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { cli } from './servers.ts'

export type Variables = Readonly<Record<string, string>>

export interface Shell {
  readonly process: ChildProcess
  readonly exited: Promise<number | null>
  readonly output: { stdout: string; stderr: string }
}

/** A temporary folder in which shell commands find `rxraft`. */
export class Folder {
  readonly path = mkdtempSync(join(tmpdir(), 'rxraft-folder-'))
  readonly #shells: Shell[] = []

  constructor() {
    this.write('bin/rxraft', `#!/bin/sh\nexec '${process.execPath}' '${cli}' "$@"\n`, 0o755)
  }

  write(name: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(join(this.path, name)), { recursive: true })
    writeFileSync(join(this.path, name), text, { mode })
  }

  /** Begin a server with `exec`, so that signals reach it. */
  start(code: string, variables: Variables = {}): Shell {
    const env = { ...variables, PATH: `${this.path}/bin:${process.env['PATH']}` }
    const child = spawn('sh', ['-ec', code], { cwd: this.path, env })
    const output = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const) {
      child[name].on('data', (chunk: Buffer) => (output[name] += chunk.toString()))
    }
    const shell = {
      process: child,
      output,
      exited: once(child, 'close').then(() => child.exitCode),
    }
    this.#shells.push(shell)
    return shell
  }

  /** Resolves with the standard output, and rejects if a command fails. */
  async run(code: string, variables?: Variables): Promise<string> {
    const { exited, output } = this.start(code, variables)
    if ((await exited) !== 0) throw new Error(`${code}\n${output.stdout}${output.stderr}`)
    return output.stdout
  }

  /** Repeats an attempt until it resolves with something. Otherwise shows what the shells printed. */
  until<T>(attempt: () => Promise<T | false>): Promise<T> {
    const instead = () => [...new Set(this.#shells.map(({ output }) => output.stderr))]
    return eventually(() => attempt().catch(() => undefined), String(attempt), {
      within: 45_000,
      instead,
    })
  }

  async close(): Promise<void> {
    for (const { process } of this.#shells) process.kill('SIGKILL')
    await Promise.all(this.#shells.map(({ exited }) => exited))
    rmSync(this.path, { recursive: true, force: true })
  }
}

/** The code blocks of a page for operators. */
export const codeIn = (page: string, language: string): string[] =>
  blocksOf(`docs/operate/${page}.md`)
    .filter((block) => block.language === language)
    .map(({ code }) => code)
