import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { blocksOf } from '../docs/blocks.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { Child } from '../../tools/rig/child.ts'
import { Processes } from '../../tools/rig/processes.ts'
import { cli } from './servers.ts'

export type Variables = Readonly<Record<string, string>>

/** A temporary folder in which shell commands find `rxraft`. */
export class Folder {
  readonly path = mkdtempSync(join(tmpdir(), 'rxraft-folder-'))
  readonly #shells = new Processes()

  constructor() {
    this.write('bin/rxraft', `#!/bin/sh\nexec '${process.execPath}' '${cli}' "$@"\n`, 0o755)
  }

  write(name: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(join(this.path, name)), { recursive: true })
    writeFileSync(join(this.path, name), text, { mode })
  }

  /** Begin a server with `exec`, so that signals reach it. */
  start(code: string, variables: Variables = {}): Child {
    const env = { ...variables, PATH: `${this.path}/bin:${process.env['PATH']}` }
    return this.#shells.add(code, new Child('sh', ['-ec', code], { cwd: this.path, env }))
  }

  /** Resolves with the standard output, and rejects if a command fails. */
  async run(code: string, variables?: Variables): Promise<string> {
    const shell = this.start(code, variables)
    if ((await shell.exited).code !== 0) throw new Error(`${code}\n${shell.stdout}${shell.stderr}`)
    return shell.stdout
  }

  /** Repeats an attempt until it resolves with something. Otherwise shows what the shells printed. */
  until<T>(attempt: () => Promise<T | false>): Promise<T> {
    const instead = () => [...new Set(this.#shells.all.map(({ stderr }) => stderr))]
    return eventually(() => attempt().catch(() => undefined), String(attempt), { instead })
  }

  async close(): Promise<void> {
    await this.#shells.killAll()
    rmSync(this.path, { recursive: true, force: true })
  }
}

/** The code blocks of a page, such as `store/README`. */
export const codeIn = (page: string, language: string): string[] =>
  blocksOf(`docs/${page}.md`)
    .filter((block) => block.language === language)
    .map(({ code }) => code)
