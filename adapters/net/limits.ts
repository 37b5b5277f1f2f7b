import { asyncScheduler, type SchedulerLike } from 'rxjs'
import { ConfigError } from '../../lib/protocol/errors.ts'
import { isInstance } from '../../lib/protocol/support/values.ts'

/** Sizes and timeouts of connections. `TcpOptions` explains them. */
export interface ConnectionLimits {
  readonly maxFrameBytes: number
  readonly connectTimeout: number
  readonly helloTimeout: number
  readonly idleTimeout: number
  readonly backoff: readonly [min: number, max: number]
  readonly random: () => number
  readonly scheduler: SchedulerLike
}

const MIB = 1024 * 1024
const MIN_BYTES = 64 * 1024
const MAX_BYTES = 1024 * MIB
const MAX_MS = 600_000

/** Fills in the defaults. Throws `ConfigError`. */
export function resolveLimits(options: Partial<ConnectionLimits>): ConnectionLimits {
  const { random = systemRandom, scheduler = asyncScheduler } = options
  if (typeof random !== 'function') throw new ConfigError('random', random, 'a function')
  if (typeof scheduler.schedule !== 'function') {
    throw new ConfigError('scheduler', scheduler, 'a scheduler, such as asyncScheduler')
  }
  return {
    maxFrameBytes: checkBytes('maxFrameBytes', options.maxFrameBytes ?? 128 * MIB),
    connectTimeout: checkRange('connectTimeout', options.connectTimeout ?? 2_000, 1, MAX_MS),
    helloTimeout: checkRange('helloTimeout', options.helloTimeout ?? 1_000, 10, MAX_MS),
    idleTimeout: checkRange('idleTimeout', options.idleTimeout ?? 2_000, 20, MAX_MS),
    backoff: checkBackoff(options.backoff ?? [50, 2_000]),
    random,
    scheduler,
  }
}

export const checkBytes = (option: string, value: number): number =>
  checkRange(option, value, MIN_BYTES, MAX_BYTES)

const systemRandom = (): number => crypto.getRandomValues(new Uint32Array(1))[0]! / 2 ** 32

export function checkRange(option: string, value: number, min: number, max: number): number {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value
  throw new ConfigError(option, value, `a whole number from ${min} to ${max}`)
}

function checkBackoff(range: readonly [number, number]): readonly [min: number, max: number] {
  const [min, max] = Array.isArray(range) ? range : []
  const isRange = typeof min === 'number' && typeof max === 'number' && min >= 1 && max >= min
  if (isRange && max <= MAX_MS) return range
  throw new ConfigError('backoff', range, `[min, max] in ms, 1 to ${MAX_MS}, min not above max`)
}

const SECRET_BYTES = 16

/** Copies the secret, so that nobody can change it later. Throws `ConfigError`. */
export function checkSecret(secret: string | Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = typeof secret === 'string' ? new TextEncoder().encode(secret) : secret
  if (isInstance(bytes, Uint8Array) && bytes.length >= SECRET_BYTES) return Uint8Array.from(bytes)
  // Do not show the value: errors end in logs.
  const shown = isInstance(bytes, Uint8Array) ? `${bytes.length} bytes long` : typeof secret
  throw new ConfigError('secret', shown, `at least ${SECRET_BYTES} random bytes, better 32`)
}

/** One secret, or a list during a rotation. An entry that is `undefined` or empty counts as left out. */
export type Secrets = string | Uint8Array | readonly (string | Uint8Array | undefined)[]

/** Each secret can cost a dial two handshakes. */
const MAX_SECRETS = 4

/** Returns copies of at least one secret. Throws `ConfigError`. */
export function checkSecrets(given: Secrets): Uint8Array[] {
  if (!Array.isArray(given)) return [checkSecret(given as string | Uint8Array)]
  const secrets = given.filter((it) => it !== undefined && it !== '').map(checkSecret)
  if (secrets.length >= 1 && secrets.length <= MAX_SECRETS) return secrets
  throw new ConfigError('secret', `a list of ${secrets.length}`, `1 to ${MAX_SECRETS} secrets`)
}
