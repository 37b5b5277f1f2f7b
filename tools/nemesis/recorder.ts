import { setTimeout as sleep } from 'node:timers/promises'
import type { IncomingMessage } from 'node:http'
import { open, type HttpRequest } from '../../extensions/admin/httpClient/httpRequest.ts'
import { parseEvents, type ServerSentEvent } from '../../extensions/admin/httpClient/sse.ts'
import type { ReportedEvents, Commit, Range } from './audit.ts'
import { PREFIX } from './clients.ts'
import type { Server } from './server.ts'

/** A watch without events for this long is started again. */
const WATCH_TIMEOUT_MS = 20_000

const RETRY_DELAY_MS = 100

/** Records all changes that one server reports, from the first one on and across restarts. */
export class Recorder {
  readonly #commits: Commit[] = []
  readonly #ranges: Range[] = []
  readonly #finished: Promise<void>
  #from = 1
  #response: IncomingMessage | undefined
  #isStopped = false

  constructor(private readonly server: Server) {
    this.#finished = this.#run()
  }

  get report(): ReportedEvents {
    return { id: this.server.id, ranges: this.#ranges, commits: this.#commits }
  }

  /** Last index that the server has reported or compacted. */
  get through(): number {
    return this.#from - 1
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#response?.destroy()
    await this.#finished
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      // Retry when the server dies or does not respond.
      await this.#watch().catch(() => undefined)
      await sleep(RETRY_DELAY_MS)
    }
  }

  async #watch(): Promise<void> {
    const ask: HttpRequest = { method: 'GET', path: `/watch?prefix=${PREFIX}&from=${this.#from}` }
    const response = await open(this.server.url, ask, WATCH_TIMEOUT_MS)
    this.#response = response
    // The response may have arrived after `stop()`.
    if (this.#isStopped) response.destroy()
    if (response.statusCode !== 200) return this.#skipCompacted(response)
    for await (const event of parseEvents(response)) this.#onEvent(event)
  }

  /** If the server has compacted the changes from here on, continue at its first one. */
  async #skipCompacted(response: IncomingMessage): Promise<void> {
    let body = ''
    for await (const chunk of response) body += String(chunk)
    if (response.statusCode !== 410) return
    const { first } = JSON.parse(body) as { first?: number }
    if (first !== undefined && first > this.#from) this.#from = first
  }

  /** Changes and progress events both mean that no other change follows up to their index. */
  #onEvent({ event, id, data }: ServerSentEvent): void {
    const index = Number(id)
    if (!(index >= this.#from)) return
    const range = this.#ranges.at(-1)
    if (range?.through === this.#from - 1) range.through = index
    else this.#ranges.push({ from: this.#from, through: index })
    this.#from = index + 1
    const isChange = data !== '' && event === ''
    if (isChange)
      this.#commits.push({ index, ...(JSON.parse(data) as { key: string; value: string }) })
  }
}
