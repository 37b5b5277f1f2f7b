import { compile } from '../../rig/bundle.ts'
import { startNode, WITH_CHANNEL, type Child } from '../../rig/child.ts'
import { eventually } from '../../rig/eventually.ts'
import type { Actions, Place } from './program.ts'
import type { Effect } from './workload.ts'

/** Long enough for a host that runs tests at the same time. */
export const TIMEOUT_MS = 180_000

type ResultOf<N extends keyof Actions> = Awaited<ReturnType<Actions[N]>>

/** One replica of the long run, across its restarts. */
export class Replica {
  #child: Child

  constructor(
    readonly name: string,
    readonly place: Place,
    private readonly onEffect: (effect: Effect) => void,
  ) {
    this.#child = this.#start()
  }

  /** Repeats an action until it succeeds. Rejects if the process has exited. */
  ask<N extends keyof Actions>(action: N): Promise<ResultOf<N>> {
    let failure = ''
    const request = async () => {
      const response = await fetch(`http://127.0.0.1:${this.place.port}/${action}`)
      if (!response.ok) throw new Error(await response.text())
      return response.json()
    }
    const attempt = () => {
      if (!this.#child.isRunning) throw new Error(`replica ${this.name} has exited by itself`)
      return request().catch((error: unknown) => void (failure = String(error)))
    }
    return eventually<unknown>(attempt, `${action} of ${this.name}`, {
      within: TIMEOUT_MS,
      instead: () => failure,
    }) as Promise<ResultOf<N>>
  }

  async restart(signal: NodeJS.Signals): Promise<void> {
    this.#child.signal(signal)
    await this.#child.endWithin(TIMEOUT_MS)
    this.#child = this.#start()
  }

  async kill(): Promise<void> {
    await this.#child.end()
  }

  #start(): Child {
    const program = compile('tools/bench/longRun/program.ts', { rxraft: 'dist' })
    const env = { ...process.env, NODE_ENV: 'production' }
    const child = startNode([program, JSON.stringify(this.place)], { ...WITH_CHANNEL, env })
    child.process.on('message', (effect) => this.onEffect(effect as Effect))
    return child
  }
}
