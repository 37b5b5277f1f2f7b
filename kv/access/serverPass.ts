import { createHmac, hkdfSync, timingSafeEqual } from 'node:crypto'

/** Milliseconds that a pass is valid. The clocks of the servers may differ by as much. */
const VALID_MS = 5 * 60_000

const PREFIX = 'server_'

/**
 * Creates and checks passes, with which servers that share a secret authenticate at each other's
 * HTTP ports.
 */
export interface ServerPasses {
  /**
   * Creates a token. It is valid for a few minutes only, since it may be sent to a wrong address.
   */
  readonly create: () => string
  /** The same by the second secret, if there is one. */
  readonly createSecond: () => string | undefined
  readonly isValid: (token: string) => boolean
}

export function serverPasses(
  secrets: string | readonly string[],
  cluster: string,
  now = Date.now,
): ServerPasses {
  const keys = [secrets]
    .flat()
    .map((secret) => Buffer.from(hkdfSync('sha256', secret, 'rxraft/1 http', cluster, 32)))
  const sign = (key: Buffer, time: string): Buffer =>
    createHmac('sha256', key).update(time).digest()
  const create = (key: Buffer): string => {
    const time = String(now())
    return `${PREFIX}${time}_${sign(key, time).toString('base64url')}`
  }
  return {
    create: () => create(keys[0]!),
    createSecond: () => keys[1] && create(keys[1]),
    isValid: (token) => {
      const [, time, proof] = /^server_(\d{1,15})_([\w-]{43})$/.exec(token) ?? []
      if (time === undefined || proof === undefined) return false
      const shown = Buffer.from(proof, 'base64url')
      const isRight = keys.some((key) => timingSafeEqual(shown, sign(key, time)))
      return isRight && Math.abs(now() - Number(time)) <= VALID_MS
    },
  }
}
