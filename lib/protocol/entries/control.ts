import { LENGTH_BYTES, type Batch } from '../batch.ts'

/**
 * A control entry is an empty entry with JSON as its payload, alone in its batch. Every storage and transport carries
 * it, and a release that does not know its kind ignores it. The first field tells the kind.
 */
const KINDS = {
  now: 'stamp',
  identity: 'naming',
  version: 'upgrade',
  barrier: 'barrier',
  check: 'check',
  consumer: 'consumerMark',
  failedUpgrade: 'upgradeMark',
  partVersions: 'versionsMark',
} as const

type ControlKind = (typeof KINDS)[keyof typeof KINDS]
type Payload = Pick<Batch, 'kind' | 'bytes'>

const encoder = /* @__PURE__ */ new TextEncoder()
const decoder = /* @__PURE__ */ new TextDecoder()
const prefixesOf = (kinds: typeof KINDS) =>
  Object.entries(kinds).map(([field, control]) => ({
    prefix: encoder.encode(`{"${field}":`),
    control,
  }))
const PREFIXES = /* @__PURE__ */ prefixesOf(KINDS)

/** The kind of a control entry. Decodes nothing, because every second batch can be a stamp. */
export function controlIn({ kind, bytes }: Payload): ControlKind | undefined {
  if (kind !== 'noop') return undefined
  return PREFIXES.find(({ prefix }) => startsWith(bytes, prefix))?.control
}

function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  for (let i = 0; i < prefix.length; i++) if (bytes[LENGTH_BYTES + i] !== prefix[i]) return false
  return true
}

/** The JSON of a control entry of this kind. Empty for all other batches. */
export const textIn = (batch: Payload, kind: ControlKind): string =>
  controlIn(batch) === kind ? decoder.decode(batch.bytes.subarray(LENGTH_BYTES)) : ''
