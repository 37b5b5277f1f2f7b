import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { RECORD } from './outcomes.ts'

export const git = (cwd: string, ...args: readonly string[]): string =>
  execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 28 })

/** The files of one commit, read from git, so that no edit in the working tree can change them. The record of the checks is none. */
export class Tree {
  readonly commit: string
  readonly paths: readonly string[]
  /** The mode and the id of each file's blob. */
  readonly #entries = new Map<string, string>()
  #code: ReadonlyMap<string, string> | undefined

  constructor(
    readonly root: string,
    revision: string,
  ) {
    this.commit = commitOf(root, revision)
    for (const line of git(root, 'ls-tree', '-rz', this.commit).split('\0').slice(0, -1)) {
      const tab = line.indexOf('\t')
      this.#entries.set(line.slice(tab + 1), line.slice(0, tab))
    }
    this.#entries.delete(RECORD)
    this.paths = [...this.#entries.keys()]
  }

  /** Changes with the name, mode or content of any of these files. */
  hashOf(paths: readonly string[]): string {
    return hashOf(paths.map((path) => `${this.#entries.get(path)} ${path}`))
  }

  /** The text of a program file in `spec` or `tools`, and `undefined` for any other path. */
  codeOf(path: string): string | undefined {
    this.#code ??= this.#read(
      this.paths.filter((it) => /^(spec|tools)\/.*\.[cm]?[jt]sx?$/.test(it)),
    )
    return this.#code.get(path)
  }

  #read(paths: readonly string[]): Map<string, string> {
    const input = paths.map((path) => `${this.#entries.get(path)!.split(' ')[2]}\n`).join('')
    const options = { cwd: this.root, input, maxBuffer: 1 << 30 }
    const output = execFileSync('git', ['cat-file', '--batch=%(objectsize)'], options)
    const texts = new Map<string, string>()
    let at = 0
    for (const path of paths) {
      const start = output.indexOf('\n', at) + 1
      const end = start + Number(output.toString('utf8', at, start))
      texts.set(path, output.toString('utf8', start, end))
      at = end + 1
    }
    return texts
  }
}

export const hashOf = (parts: readonly string[]): string =>
  createHash('sha256').update(parts.join('\0')).digest('hex')

function commitOf(root: string, revision: string): string {
  try {
    return git(root, 'rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`).trim()
  } catch (cause) {
    throw new Error(`there is no commit "${revision}" in ${root}`, { cause })
  }
}
