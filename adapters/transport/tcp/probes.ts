import { defer, map, switchMap, tap, type Observable } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { ConnectionFailure, quote } from '../../net/failure.ts'
import { frame, type Frame } from '../../net/frame.ts'
import { refusal, runHandshake, sendAndReceive, unexpectedFrame } from '../../net/handshake.ts'
import { decodeText, encodeText } from '../../net/hello.ts'
import { ANONYMOUS } from '../../net/security/identity.ts'
import { openSocket } from './dialer.ts'
import { resolveSettings, type Settings, type TcpOptions } from './settings.ts'
import { checkNames } from '../../../lib/options/names.ts'

const MAX_PROBE_BYTES = 16 * 1024
const MAX_PROBES_PER_SECOND = 200

/** What a server replies to a probe. */
export interface ProbeReply {
  readonly text: string
  /** The IP address from which this machine has reached the server. */
  readonly localHost: string | undefined
}

/** Sends a text of at most 16 KiB to `HOST:PORT`, on a connection of its own. Cold. Emits the reply, or errors. */
export type Prober = (address: string, text: string) => Observable<ProbeReply>

/**
 * Probes servers whose ids are not known yet. They reply by their option `answerProbe`. Both ends prove that they
 * belong to the cluster, as peers do. Takes the options of `tcp`, and throws `ConfigError`.
 */
export function prober(options: TcpOptions): Prober {
  checkNames('tcp', options)
  const settings = resolveSettings(options)
  const { cluster, locate, security } = settings
  return (address, text) =>
    defer(() => openSocket({ id: ANONYMOUS }, locate(address), settings)).pipe(
      switchMap((socket) =>
        runHandshake(socket, settings, (connection) =>
          defer(() => {
            security.authenticatedId(socket)
            return sendAndReceive(connection, 'probe', encodeProbe(cluster, text))
          }).pipe(
            map((reply) => ({ text: readProbe(reply, cluster), localHost: socket.localAddress })),
          ),
        ).pipe(tap(() => socket.destroy())),
      ),
    )
}

/** Returns a function that turns a probe into the bytes of its reply, or throws `ConnectionFailure`. */
export function probeReplies(settings: Settings): (probe: Frame) => Uint8Array {
  const { answerProbe, cluster, scheduler } = settings
  let window = { start: -Infinity, count: 0 }
  return (probe) => {
    if (answerProbe === undefined)
      throw refusal('this server has fixed members, and answers no probes')
    const now = scheduler.now()
    if (Math.abs(now - window.start) >= 1_000) window = { start: now, count: 0 }
    if (++window.count > MAX_PROBES_PER_SECOND)
      throw refusal(`more than ${MAX_PROBES_PER_SECOND} probes in a second`)
    const reply = answerProbe(readProbe(probe, cluster))
    if (reply === undefined) throw new ConnectionFailure('peer-disconnected', 'there is no reply')
    return frame('probe', encodeProbe(cluster, reply))
  }
}

function encodeProbe(cluster: string, text: string): Uint8Array {
  const bytes = Buffer.from(text)
  if (bytes.length > MAX_PROBE_BYTES)
    throw new ConfigError('the length of a probe', bytes.length, `at most ${MAX_PROBE_BYTES} bytes`)
  return Buffer.concat([Buffer.from(encodeText(cluster)), bytes])
}

function readProbe(probe: Frame, cluster: string): string {
  if (probe.type !== 'probe') throw unexpectedFrame(probe, 'probe')
  const { head } = probe
  const start = 1 + (head[0] ?? 0)
  const name = decodeText(head.subarray(1, start)) ?? ''
  if (name !== cluster) throw refusal(`the clusters differ: ${quote(name)} and ${quote(cluster)}`)
  const text = head.length - start > MAX_PROBE_BYTES ? undefined : decodeText(head.subarray(start))
  if (text !== undefined) return text
  throw new ConnectionFailure(
    'bad-frame',
    `a probe must be a text of at most ${MAX_PROBE_BYTES} bytes`,
  )
}
