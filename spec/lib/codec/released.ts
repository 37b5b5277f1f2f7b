import { Packr } from 'msgpackr'
import type { Codec } from '../../../lib/codec.ts'

/** The codecs of the first release, which wrote the logs and snapshots that there are. */

export function releasedCommands(): Codec<unknown> {
  const packr = new Packr({ useRecords: false, int64AsType: 'number' })
  return { encode: (value) => packr.pack(value), decode: (bytes) => packr.unpack(bytes) as unknown }
}

export function releasedStates(): Codec<unknown> {
  const packr = new Packr({ structuredClone: true, copyBuffers: true })
  return { encode: (value) => packr.pack(value), decode: (bytes) => packr.unpack(bytes) as unknown }
}
