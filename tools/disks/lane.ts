import { compile } from '../rig/bundle.ts'
import { Caller } from '../rig/calls.ts'
import { startNode, type Child } from '../rig/child.ts'
import type { Outcome } from './outcome.ts'
import type { Program } from './program.ts'

/** Runs one cell after the other in one process, which saves its start and its warm-up. */
export class Lane {
  #running: { readonly child: Child; readonly caller: Caller<Program> } | undefined

  constructor(private readonly env: NodeJS.ProcessEnv) {}

  /** Also returns the notices of the nodes. */
  async call<K extends keyof Program>(
    name: K,
    ...args: Parameters<Program[K]>
  ): Promise<Outcome & { readonly log: string }> {
    const { child, caller } = (this.#running ??= this.#start())
    const from = child.stdout.length
    const outcome = await (caller.call(name, ...args) as Promise<Outcome>).catch(
      async (error: Error): Promise<Outcome> => {
        if (this.#running === undefined) throw error
        await child.end()
        const crash = `${error.message} ${child.stderr}`
        return { violations: { crash }, notes: [], hasLeftovers: true }
      },
    )
    if (outcome.hasLeftovers) await this.close()
    return { ...outcome, log: child.stdout.slice(from) }
  }

  async close(): Promise<void> {
    const running = this.#running
    this.#running = undefined
    await running?.child.end()
  }

  #start() {
    const program = compile('tools/disks/program.ts', { rxraft: 'dist' })
    // The optimizing compiler costs more than it saves in cells this short.
    const child = startNode(['--expose-gc', '--no-opt', program], {
      env: this.env,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    })
    // A process that has died after its last answer fails the next call.
    child.process.on('error', () => {})
    return { child, caller: new Caller<Program>(child.process) }
  }
}
