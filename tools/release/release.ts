import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Candidate } from './candidate.ts'
import type { Check, Command, Specs } from './check.ts'
import type { Inputs } from './inputs.ts'
import { keysOf, type Keys } from './keys.ts'
import { isDone, Outcomes, RECORD, type State } from './outcomes.ts'
import type { Job } from './runSpecs.ts'
import type { Tree } from './tree.ts'

/** The checks of one commit, and what is known of them. */
export class Release {
  readonly #folder: string
  readonly #outcomes: Outcomes
  readonly #keys: ReadonlyMap<Check, Keys>

  constructor(
    private readonly tree: Tree,
    inputs: Inputs,
    readonly checks: readonly Check[],
  ) {
    this.#folder = join(tree.root, 'data/release')
    this.#outcomes = new Outcomes(join(tree.root, RECORD))
    this.#keys = new Map(checks.map((check) => [check, keysOf(check, inputs)]))
  }

  /** The state of the command, or of each spec file. */
  statesOf(check: Check): Map<string, State> {
    return new Map([...this.#keys.get(check)!].map(([it, key]) => [it, this.#outcomes.get(key)]))
  }

  /** A check that has lost its files has not passed. */
  hasPassed(check: Check): boolean {
    const states = [...this.statesOf(check).values()]
    return states.every(isDone) && states.includes('passed')
  }

  /** A command's log belongs to its key, so that a later commit can still show it. */
  logOf(check: Check): string {
    const id = 'command' in check ? this.#keyOf(check) : this.tree.commit
    return join(this.#folder, `${check.name}-${id.slice(0, 12)}.log`)
  }

  /** Forgets the outcomes of all other commits and checks. */
  tidy(): void {
    this.#outcomes.keepOnly([...this.#keys.values()].flatMap((keys) => [...keys.values()]))
  }

  /** Runs all that has not passed for these inputs, until `stop` aborts. */
  async resume(stop: AbortSignal): Promise<void> {
    const open = this.checks.filter((check) => this.#remaining(check).length > 0)
    if (open.length === 0) return
    mkdirSync(this.#folder, { recursive: true })
    const candidate = new Candidate(this.tree)
    try {
      console.error(`Installing and building the candidate in ${candidate.folder}`)
      candidate.prepare()
      for (const check of open) {
        // A signal that came during the installation is delivered only now.
        await new Promise((resolve) => setTimeout(resolve, 10))
        if (stop.aborted) return
        if ('command' in check) await this.#runCommand(check, candidate, stop)
        else await this.#runSpecs(check, candidate, stop)
      }
    } finally {
      candidate.remove()
    }
  }

  async #runCommand(check: Command, candidate: Candidate, stop: AbortSignal): Promise<void> {
    const [key, log] = [this.#keyOf(check), this.logOf(check)]
    const PROGRESS = join(this.#folder, `${key}.progress`)
    console.error(`${check.name}: running ${check.command}, into ${log}`)
    writeFileSync(log, '')
    const hasPassed = await candidate.run(check.command, log, { PROGRESS }, stop)
    // A program may answer the signal with a success.
    if (stop.aborted) return
    this.#outcomes.set(key, hasPassed ? 'passed' : 'failed')
    rmSync(PROGRESS, { force: true })
  }

  async #runSpecs(check: Specs, candidate: Candidate, stop: AbortSignal): Promise<void> {
    const [remaining, log] = [this.#remaining(check), this.logOf(check)]
    const keys = Object.fromEntries(remaining)
    const job: Job = { outcomes: this.#outcomes.file, keys, tag: check.tag }
    const JOB = join(candidate.folder, '.git/job.json')
    writeFileSync(JOB, JSON.stringify(job))
    console.error(
      `${check.name}: running ${remaining.length} of ${check.specs.length} files, into ${log}`,
    )
    await candidate.run('exec node --import tsx tools/release/runSpecs.ts', log, { JOB }, stop)
  }

  #remaining(check: Check): [name: string, key: string][] {
    return [...this.#keys.get(check)!].filter(([, key]) => !isDone(this.#outcomes.get(key)))
  }

  #keyOf(check: Command): string {
    return this.#keys.get(check)!.get(check.name)!
  }
}
