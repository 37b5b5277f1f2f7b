import { defer, type SchedulerLike } from 'rxjs'
import { received } from '../../../lib/contracts/envelopeShapes.ts'
import { notice, withoutNullId } from '../../../lib/contracts/logShapes.ts'
import { typeOf } from '../../../lib/contracts/shape.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import { emitEach } from '../../../lib/support/emitEach.ts'
import type { Transport } from '../../../lib/types/adapterTypes.ts'
import { droppedValue, outputOf } from './outputOf.ts'

const NOTICE_PAUSE_MS = 1_000

/** Drops what a node cannot read. A stranger may have sent it, so it neither stops the server nor floods its log. */
export const checkedTransport =
  (transport: Transport, clock: Pick<SchedulerLike, 'now'>): Transport =>
  (outbound) =>
    defer(() => {
      let noticedAt = -Infinity
      return outputOf('transport', transport, outbound).pipe(
        emitEach<Envelope | Notice, Envelope | Notice>((value, output) => {
          const fault = faultOf(value)
          if (fault === undefined) return output.next(withoutNullId(value))
          if (clock.now() - noticedAt < NOTICE_PAUSE_MS) return
          noticedAt = clock.now()
          output.next(droppedValue('transport', fault))
        }),
      )
    })

function faultOf(value: unknown): string | undefined {
  const type = typeOf(value)
  if (type === 'malformed')
    return `\`decodeEnvelope\` has refused its input: ${String((value as { reason?: unknown }).reason)}`
  const fault = (type === 'notice' ? notice : received)(value)
  if (fault === undefined) return undefined
  return type === 'notice'
    ? `notice${fault}`
    : `envelope${fault}. Send the bytes of \`encodeEnvelope\`, and emit the result of \`decodeEnvelope\``
}
