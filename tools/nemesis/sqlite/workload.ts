import { setTimeout as sleep } from 'node:timers/promises'
import type { Fleet, Server } from './fleet.ts'

const RETRY_MS = 20
const TIMEOUT_MS = 60_000

/** Clients that send each request to any server until they have its result. So no outcome stays unknown. */
export class Workload {
  isRunning = true
  /** The id of the row of each acknowledged command, by name. */
  readonly acknowledged = new Map<string, number>()

  constructor(
    private readonly fleet: Fleet,
    private readonly random: () => number,
  ) {}

  async runClient(client: number): Promise<void> {
    const { problems } = this.fleet
    const session = await this.#ask((server) => server.call('session'))
    for (let sequence = 0; this.isRunning; sequence++) {
      const name = `${client}.${sequence}`
      const command = { name, bytes: Math.floor(this.random() * 400), fails: this.random() < 0.1 }
      const propose = () =>
        this.#ask((server) => server.call('propose', command, { session, sequence }))
      const id = await propose()
      if (command.fails !== (id === 0)) problems.push(`${name} has the wrong result ${id}`)
      if (id > 0) this.acknowledged.set(name, id)
      if (this.random() > 0.1) continue
      const [last] = await this.#ask((server) =>
        server.call('query', 'select max(id) as id from effect'),
      )
      if (Number(last!.id) < id) problems.push(`a query missed the acknowledged row ${id}`)
      if ((await propose()) !== id) problems.push(`a retry of ${name} got another result`)
    }
  }

  /** Checks that a database is sound, and has exactly the acknowledged rows. */
  async check(id: string): Promise<void> {
    const { problems } = this.fleet
    const select = (sql: string) => this.#ask((server) => server.call('query', sql), id)
    const rows = await select('select id, name from effect')
    const wrong = rows.find((row) => this.acknowledged.get(row.name as string) !== row.id)
    if (wrong !== undefined)
      problems.push(`${id} has the unacknowledged row ${JSON.stringify(wrong)}`)
    if (rows.length !== this.acknowledged.size) {
      problems.push(`${id} has ${rows.length} rows, expected ${this.acknowledged.size}`)
    }
    const [health] = await select('select * from pragma_integrity_check')
    if (health!.integrity_check !== 'ok')
      problems.push(`${id} is corrupt: ${JSON.stringify(health)}`)
  }

  async #ask<T>(call: (server: Server) => Promise<T>, id?: string): Promise<T> {
    const { ids, ready, problems } = this.fleet
    let reason: unknown = 'no server is ready'
    for (
      const deadline = performance.now() + TIMEOUT_MS;
      performance.now() < deadline && problems.length === 0;
    ) {
      const server = ready.get(id ?? ids[Math.floor(this.random() * ids.length)]!)
      try {
        if (server !== undefined) return await call(server)
      } catch (error) {
        reason = error
      }
      await sleep(RETRY_MS)
    }
    throw new Error(`a request got no result: ${String(reason)}`)
  }
}
