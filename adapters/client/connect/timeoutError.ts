import { Overloaded, Timeout, type RaftError } from '../../../lib/protocol/errors.ts'
import { AuthenticationFailed, Unreachable } from '../protocol/errors.ts'
import { describeServers } from './describeServers.ts'
import { PendingProposal, type PendingRequest } from './requests.ts'
import type { ServerPool } from './serverPool.ts'

/** The error of a request that has timed out. */
export function timeoutError(
  request: PendingRequest,
  ms: number,
  pool: ServerPool,
  isOpeningSession: boolean,
): RaftError {
  const { outcome, refusal, phase } = request
  const isCommand = request instanceof PendingProposal
  if (outcome === 'unknown' || (phase === 'sent' && isCommand))
    return new Timeout(ms, 'unknown', pool.isConnected ? undefined : describeServers(pool.servers))
  if (!pool.isConnected) return notConnected(pool, ms)
  if (refusal !== undefined) return refusal
  if (isOpeningSession && isCommand)
    return new Timeout(ms, 'none', 'the leader has not opened a session for this client yet')
  if (phase === 'sent') return new Timeout(ms, 'none')
  return new Unreachable(ms, describeServers(pool.servers))
}

/** The error of a client without any connection. */
export function notConnected({ servers, refusal }: ServerPool, ms: number): RaftError {
  if (refusal) return new AuthenticationFailed(refusal.message, 'none', { cause: refusal })
  const reason = describeServers(servers)
  const isFull = servers.some(({ failure }) => failure?.code === 'accept-failed')
  return isFull ? new Overloaded(reason) : new Unreachable(ms, reason, 'none', 'connection')
}
