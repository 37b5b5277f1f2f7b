import { spawnSync } from 'node:child_process'
import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { Child } from '../rig/child.ts'
import { git, type Tree } from './tree.ts'

/** These say where programs and registries are. Any other variable, such as `SWEEP`, could narrow a check. */
const INHERITED =
  /^(HOME|USER|LOGNAME|LANG|TMPDIR|CHROMIUM|NODE_EXTRA_CA_CERTS|SSL_CERT_\w+|\w+_CA_BUNDLE|\w+_PROXY|(XDG|CONDA|MAMBA)\w+|NPM_CONFIG_(REGISTRY|CACHE|CAFILE|USERCONFIG|NODEDIR|PROXY))$/i

const GRACE_MS = 10_000

/** A clone of one commit, with its own installation and build. */
export class Candidate {
  // Inside the project, Node.js would find the packages of the working tree too.
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), 'rxraft-candidate-')))
  readonly #env = environment()

  constructor(private readonly tree: Tree) {}

  prepare(): void {
    git(this.folder, 'clone', '--no-checkout', this.tree.root, '.')
    git(this.folder, 'checkout', '-B', 'candidate', this.tree.commit)
    this.#setUp('bash .ci/install')
    this.#setUp('npm ci --no-audit --no-fund')
  }

  /** Runs a line of `sh` on the commit's files, and resolves with whether it succeeded. */
  async run(line: string, log: string, variables: object, stop: AbortSignal): Promise<boolean> {
    // An earlier check may have changed files.
    git(this.folder, 'reset', '--hard', this.tree.commit)
    git(this.folder, 'clean', '-fd')
    const env = { ...this.#env, ...variables }
    const child = new Child('sh', ['-c', line], { cwd: this.folder, env, log, detached: true })
    // SIGTERM comes first, so that specs can end the servers that they started.
    const end = () => {
      child.signal('SIGTERM')
      void child.endWithin(GRACE_MS)
    }
    stop.addEventListener('abort', end)
    const { code } = await child.exited
    stop.removeEventListener('abort', end)
    return code === 0
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
  }

  /** Keeps the terminal, on which sudo may ask for a password. */
  #setUp(line: string): void {
    const options = { cwd: this.folder, env: this.#env }
    const { status } = spawnSync('sh', ['-c', line], { ...options, stdio: ['inherit', 2, 2] })
    if (status !== 0) throw new Error(`"${line}" failed in the candidate, so no check has run`)
  }
}

function environment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => INHERITED.test(name))
  // `npm run` adds the programs of the working tree, and Debian leaves out sbin for users.
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  const PATH = [...folders.filter((it) => !it.endsWith('node_modules/.bin')), '/usr/sbin']
  // With `CI`, a spec fails instead of skipping when it lacks a program.
  return { ...Object.fromEntries(inherited), PATH: PATH.join(delimiter), CI: 'true', NO_COLOR: '1' }
}
