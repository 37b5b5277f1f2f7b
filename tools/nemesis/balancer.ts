import { once } from 'node:events'
import { connect as dial, createServer, type AddressInfo } from 'node:net'
import { RaftError } from 'rxraft/client'
import { ConditionFailed, connect } from 'rxraft/kv'
import type { Cleanup } from './cleanup.ts'
import type { Fleet } from './fleet.ts'
import type { Outcome } from './history.ts'
import type { Condition, Read } from './store.ts'

/** The balancer cuts a connection at this age, so that clients change servers in the middle of their calls. */
const LIFETIME_MS = 4_000

const TIMEOUT_MS = 5_000

/** Starts a TCP proxy that gives each connection to the next server, healthy or not. Returns its address. */
export async function startBalancer(fleet: Fleet, cleanup: Cleanup): Promise<string> {
  let turn = 0
  const balancer = createServer({ noDelay: true }, (front) => {
    const { host, clientPort: port } = fleet.servers[turn++ % fleet.servers.length]!.site
    const back = dial({ host, port, noDelay: true })
    const cut = (): void => void [front.destroy(), back.destroy()]
    for (const socket of [front, back]) socket.on('error', cut).on('close', cut)
    front.pipe(back).pipe(front)
    setTimeout(cut, LIFETIME_MS).unref()
  })
  cleanup.defer(() => balancer.close())
  await once(balancer.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(balancer.address() as AddressInfo).port}`
}

/** A client of `rxraft/kv` that knows only the balancer. */
export class BalancedStore {
  /** Writes that took effect. */
  written = 0
  readonly #store: ReturnType<typeof connect>

  constructor(balancer: string, secret: string, cleanup: Cleanup) {
    this.#store = connect({ servers: [balancer], secret, discover: false, timeout: TIMEOUT_MS })
    cleanup.defer(() => this.#store.close())
  }

  async get(key: string): Promise<Read> {
    try {
      const item = await this.#store.promises.get(key)
      const response = { type: 'ok', value: item && Buffer.from(item.value).toString() } as const
      return { response, ...(item && { version: String(item.version) }) }
    } catch {
      return { response: { type: 'unknown' } }
    }
  }

  async put(key: string, value: string, condition?: Condition): Promise<Outcome> {
    const expected = condition?.version === undefined ? 'absent' : Number(condition.version)
    try {
      const index = await this.#store.promises.put(key, value, condition && { if: expected })
      this.written++
      return { response: { type: 'ok', ...(condition && { swapped: true }) }, index }
    } catch (error) {
      if (error instanceof ConditionFailed) return { response: { type: 'ok', swapped: false } }
      const hasNoEffect = error instanceof RaftError && error.outcome === 'none'
      return { response: { type: hasNoEffect ? 'failed' : 'unknown' } }
    }
  }
}
