import { tap, type MonoTypeOperatorFunction } from 'rxjs'
import { InvariantError } from '../protocol/errors.ts'
import type { Envelope } from '../protocol/messages.ts'
import { batches, members, unlessPacked } from './logShapes.ts'
import { layoutOf, type MessageLayout } from './messageLayout.ts'
import { bytes, byType, integer, listOf, nullable, optional, record, text } from './shape.ts'
import type { Shape } from './shape.ts'

/** What the layout of a message leaves out. */
const BODIES: Readonly<Record<string, Shape>> = {
  append: record({ batches }),
  install: record({ members, bytes }),
  fingerprint: record({ value: text }),
  forward: record({ bytes }, unlessPacked),
}

/** Any value serves as a flag: serializers write 0 for `false`, or leave it out. */
function shapeOf({ type, fields }: MessageLayout): [string, Shape] {
  const integers = fields.filter(([, kind]) => kind === 'integer')
  return [type, record(Object.fromEntries(integers.map(([name]) => [name, integer])), BODIES[type])]
}

const identity = optional(record({ id: nullable(text) }))

/** What a node can read. */
export const received = record({
  from: text,
  to: text,
  identity,
  message: byType(Object.fromEntries([...layoutOf.values()].map(shapeOf))),
})

/** What a transport can pass on without a look at the message. */
export const addressed = record({ to: text })

/** What the codec can read. It checks the numbers itself, and the receiver checks the entries. */
export const encodable = record({
  to: text,
  address: optional(text),
  identity,
  message: byType(
    {
      ...BODIES,
      append: record({ batches: listOf(record({ bytes })) }),
      forward: record({ bytes }),
    },
    record({ type: text }),
  ),
})

/** Errors with `InvariantError` at an outbound envelope that lacks this shape. */
export const checkOutbound = (shape: Shape): MonoTypeOperatorFunction<Envelope> =>
  tap((envelope) => {
    const fault = shape(envelope)
    if (fault === undefined) return
    throw new InvariantError(
      `the transport has got an invalid envelope: envelope${fault}. Correct the operator before it`,
    )
  })
