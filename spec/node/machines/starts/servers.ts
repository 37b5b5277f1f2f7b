import type { Observable } from 'rxjs'
import { onTestFinished } from 'vitest'
import type { RaftOptions } from 'rxraft'
import { seeded } from 'rxraft/testing'
import { VirtualCluster } from '../../../support/virtualCluster.ts'

type Options = Partial<RaftOptions<unknown, unknown, unknown, unknown, unknown>>

/** Servers in virtual time, each with a release of any machine. `a` leads at first. */
export class Servers {
  readonly cluster = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
  /** Why each server has stopped since its last start. */
  readonly errors: Record<string, Error | undefined> = {}
  /** When each server has turned ready, in milliseconds after its last start. */
  readonly readyAfter: Record<string, number | undefined> = {}
  /** What the machines' checks have logged, such as `a replay-differs: …`. */
  readonly warnings: string[] = []
  readonly #random = seeded(1)

  constructor(
    machine: object,
    private readonly members = 'abc',
    private readonly options: Options = {},
  ) {
    this.cluster.failures$.subscribe(({ id, error }) => (this.errors[id] = error as Error))
    onTestFinished(this.cluster.stop)
    this.start(machine, members)
  }

  /** Kills the servers, and starts them with this release. */
  start(machine: object, ids: string, options: Options = {}, ms = 3_000): void {
    for (const id of ids) this.cluster.crash(id)
    for (const id of ids) this.#launch(machine, id, options)
    this.cluster.pass(ms)
  }

  /** Adds empty servers. */
  join(machine: object, ids: string, options: Options = {}, role = 'learners'): void {
    for (const id of ids) this.#launch(machine, id, options)
    this.cluster
      .node('a')
      .change({ [role]: [...ids] })
      .subscribe({ error: () => undefined })
    this.cluster.pass(4_000)
  }

  #launch(machine: object, id: string, options: Options): void {
    const { clock } = this.cluster
    const begun = clock.now()
    this.errors[id] = this.readyAfter[id] = undefined
    const node = this.cluster.restart(id, {
      members: this.members.includes(id) ? [...this.members] : [],
      machine: machine as never,
      random: this.#random,
      ...(this.members.includes(id) && { priorities: { a: 9 } }),
      forward: true,
      strict: false,
      log: ({ code, message }) => {
        if (/differs|diverged|replay|loss|copied/.test(code))
          this.warnings.push(`${id} ${code}: ${message}`)
      },
      ...this.options,
      ...options,
    })
    node.status$.subscribe({
      next: ({ isReady }) => isReady && (this.readyAfter[id] ??= clock.now() - begun),
      error: () => undefined,
    })
  }

  /** Returns the last value or the error of a call, as soon as it ends. */
  finish(call$: Observable<unknown>): unknown {
    let last: unknown
    const keep = (value: unknown) => (last = value)
    const call = call$.subscribe({ next: keep, error: keep })
    while (!call.closed) this.cluster.pass(1)
    return last
  }

  /** All servers that run have applied the commands afterwards. */
  apply(...commands: unknown[]): void {
    for (const command of commands) this.finish(this.cluster.node('a').propose(command))
    this.cluster.pass(100)
  }

  snapshot = (id = 'a') => this.finish(this.cluster.node(id).snapshot())
  stop = (id: string) => this.cluster.settle(this.cluster.node(id).stop())
  verify = () => this.finish(this.cluster.node('a').verify())

  state(id = 'a'): unknown {
    let seen: unknown
    this.cluster
      .node(id)
      .state$.subscribe((state) => (seen = state))
      .unsubscribe()
    return seen
  }

  /** `ready`, `waits`, or the code of the error that has stopped the server before it was ready. */
  outcome(id: string): string {
    const error = this.errors[id] as (Error & { readonly code?: string }) | undefined
    if (this.readyAfter[id] !== undefined) return error ? 'ready, then stopped' : 'ready'
    return error?.code ?? (error ? String(error) : 'waits')
  }

  codes = (): string[] => this.warnings.map((warning) => warning.split(':')[0]!)
}
