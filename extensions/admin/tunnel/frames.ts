const TYPES = ['open', 'data', 'ack', 'reset'] as const

/** A datagram of a tunnel. Each end has a random number, so a late frame fits no later tunnel. */
export interface Frame {
  readonly type: (typeof TYPES)[number]
  readonly source: number
  /** 0 until the other end has answered. */
  readonly target: number
  /** `data`: the number of its chunk. `ack`: the number of the next chunk. */
  readonly sequence: number
  /** An empty chunk ends the data. */
  readonly bytes: Uint8Array
}

/** Tells frames from the datagrams of other tools, and of later versions. */
const MAGIC = 'adm1'

const HEAD_BYTES = 23

export function encodeFrame({ type, source, target, sequence, bytes }: Frame): Uint8Array {
  const head = Buffer.alloc(HEAD_BYTES)
  head.write(MAGIC)
  head[4] = TYPES.indexOf(type)
  head.writeUIntBE(source, 5, 6)
  head.writeUIntBE(target, 11, 6)
  head.writeUIntBE(sequence, 17, 6)
  return Buffer.concat([head, bytes])
}

/** `undefined` for other datagrams. */
export function decodeFrame(datagram: Uint8Array): Frame | undefined {
  const all = Buffer.from(datagram)
  if (all.length < HEAD_BYTES || all.toString('latin1', 0, 4) !== MAGIC) return undefined
  const type = TYPES[all[4]!]
  const at = (offset: number): number => all.readUIntBE(offset, 6)
  return (
    type && {
      type,
      source: at(5),
      target: at(11),
      sequence: at(17),
      bytes: all.subarray(HEAD_BYTES),
    }
  )
}
