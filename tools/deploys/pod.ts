import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { Agent, request, type ClientRequest, type IncomingMessage } from 'node:http'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { Child } from '../rig/child.ts'
import type { Command, Settings } from './application.ts'
import type { Host } from './host.ts'

/** As in Kubernetes. */
const GRACE_MS = 30_000

export type Effect = 'started' | 'exported' | 'mailed'

/** A process with an address and a disk of its own. Both go with it. */
export class Pod {
  /** The exit code, or the signal that killed it. */
  readonly ended: Promise<unknown>
  /** The exports that run. */
  readonly jobs = new Set<number>()
  /** Requests without a response yet. */
  readonly requests = new Set<Promise<unknown>>()
  readonly #child: Child
  readonly #agent = new Agent({ keepAlive: true })

  constructor(
    host: Host,
    program: string,
    readonly settings: Settings,
    onEffect: (effect: Effect, id: number) => void,
  ) {
    const child = (this.#child = host([program, JSON.stringify(settings)]))
    createInterface(child.process.stdout!).on('line', (line) => {
      const [effect, id] = line.split(' ') as [Effect, string]
      if (effect === 'started') this.jobs.add(Number(id))
      if (effect === 'exported') this.jobs.delete(Number(id))
      onEffect(effect, Number(id))
    })
    this.ended = child.exited.then(({ code, signal }) => {
      this.#agent.destroy()
      rmSync(settings.directory, { recursive: true, force: true })
      return signal ?? code
    })
  }

  get log(): string {
    return this.#child.stderr
  }

  get isRunning(): boolean {
    return this.#child.isRunning
  }

  isReady(): Promise<boolean> {
    const { host, adminPort: port } = this.settings
    return bodyOf(request({ host, port, path: '/readyz', agent: false }).end()).then(
      () => true,
      () => false,
    )
  }

  /** The ids of all commands of one type, in order. */
  async list(type: Command['type']): Promise<number[]> {
    const rows = await bodyOf(this.#open('GET', `/${type}`).end())
    return (JSON.parse(rows) as { id: number }[]).map(({ id }) => id)
  }

  /** With `meanwhile`, the pod has the request before that runs, and its body afterwards. */
  send(command: Command, meanwhile?: () => Promise<void>): Promise<unknown> {
    const sending = this.#open('POST', '/', meanwhile && { expect: '100-continue' })
    const end = (): unknown => sending.end(JSON.stringify(command))
    if (meanwhile === undefined) end()
    else
      sending.once(
        'continue',
        () => void meanwhile().then(end, (error: Error) => sending.destroy(error)),
      )
    const response = bodyOf(sending).finally(() => this.requests.delete(response))
    this.requests.add(response)
    return response
  }

  terminate(): void {
    this.#child.signal('SIGTERM')
    void this.#child.endWithin(GRACE_MS)
  }

  kill(): void {
    this.#child.signal('SIGKILL')
  }

  #open(method: string, path: string, headers = {}): ClientRequest {
    const { host, port } = this.settings
    return request({ host, port, method, path, headers, agent: this.#agent })
  }
}

async function bodyOf(sent: ClientRequest): Promise<string> {
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const body = await text(response)
  if (response.statusCode !== 200) throw new Error(`${response.statusCode}: ${body}`)
  return body
}
