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
  readonly isValid: (token: string) => boolean
}

export function serverPasses(secret: string, cluster: string, now = Date.now): ServerPasses {
  const key = Buffer.from(hkdfSync('sha256', secret, 'rxraft/1 http', cluster, 32))
  const sign = (time: string): Buffer => createHmac('sha256', key).update(time).digest()
  return {
    create: () => {
      const time = String(now())
      return `${PREFIX}${time}_${sign(time).toString('base64url')}`
    },
    isValid: (token) => {
      const [, time, proof] = /^server_(\d{1,15})_([\w-]{43})$/.exec(token) ?? []
      if (time === undefined || proof === undefined) return false
      const isRight = timingSafeEqual(Buffer.from(proof, 'base64url'), sign(time))
      return isRight && Math.abs(now() - Number(time)) <= VALID_MS
    },
  }
}
