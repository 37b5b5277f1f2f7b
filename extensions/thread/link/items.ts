// The frames and the codec of the client's protocol carry the calls. An item names a member, so it needs no code of its own.
import { ByteReader } from '../../../adapters/client/protocol/byteReader.ts'
import { FrameWriter } from '../../../adapters/client/protocol/frameWriter.ts'
import { HEADER_BYTES } from '../../../adapters/net/frame.ts'
import { encode } from '../../../lib/codec/encode.ts'
import type { Errors } from './errors.ts'
import { decodeValue, encodeValue, Encoded } from './values/crossing.ts'
import { FORM, formOf, type Form } from './values/form.ts'
import type { Rules } from './values/parts.ts'
import type { Wire } from './wire.ts'

export const ITEM = {
  /** From the application, each with the path of a member and its arguments. The last two get a reply at once. */
  open: 1,
  tell: 2,
  openNow: 3,
  ask: 4,
  cancel: 5,
  /** From the node's thread. `last` is `next` and `complete` in one. */
  next: 6,
  last: 7,
  error: 8,
  complete: 9,
  /** Short for `open` of `apply` without options. It has only the bytes of the command. */
  apply: 10,
} as const

export type ItemCode = (typeof ITEM)[keyof typeof ITEM]

const FORM_BITS = FORM.state | FORM.parts

/** Many results and all ends are `null`, which needs no codec. */
const NULL = new Uint8Array()

/** Collects the items of one turn in one frame. */
export class Outbox {
  readonly #writer = new FrameWriter()
  #isDue = false

  constructor(
    private readonly wire: Wire,
    private readonly post: (frame: Uint8Array) => void,
    private readonly afterTurn?: () => void,
  ) {}

  /** Copies plain data at once, because it may be borrowed. Throws `NotReplicable`, whose path begins with `name`. */
  add(code: ItemCode, id: number, value: unknown, name: string): void {
    this.addBytes(code, id, value === null ? NULL : encode(value, 'message', name))
  }

  /** The same for what may contain any value of the application. */
  addValue(code: ItemCode, id: number, value: unknown, rules: Rules): void {
    if (value instanceof Encoded) return this.addBytes(code | value.form, id, value.bytes)
    const form = formOf(value)
    this.addBytes(code | form, id, value === null ? NULL : encodeValue(value, rules, form))
  }

  addBytes(code: number, id: number, bytes: Uint8Array): void {
    this.#writer.item(code, id, 0)
    this.#writer.writeBytes(bytes)
    if (this.#writer.isFull) this.flush()
    if (!this.#isDue) this.wire.atEndOfTurn(this.#endTurn)
    this.#isDue = true
  }

  /** The bytes of the open frame. */
  get size(): number {
    return this.#writer.size
  }

  flush(): void {
    if (this.#writer.size > 0) this.post(this.#writer.finish())
  }

  readonly #endTurn = (): void => {
    this.#isDue = false
    this.flush()
    this.afterTurn?.()
  }
}

export function readItems(
  frame: Uint8Array,
  errors: Errors,
  onItem: (code: ItemCode, id: number, value: unknown) => void,
): void {
  let form: Form = FORM.message
  const asValue = (bytes: Uint8Array, at: number, end: number) =>
    at === end ? null : decodeValue(form, bytes, at, end, errors)
  for (const reader = new ByteReader(frame.subarray(HEADER_BYTES)); !reader.isAtEnd;) {
    const [code, id] = [reader.u8(), reader.u32()]
    form = (code & FORM_BITS) as Form
    if (code === ITEM.apply) onItem(code, id, ['apply', reader.readBytes()])
    else onItem((code & ~FORM_BITS) as ItemCode, id, reader.read(asValue))
  }
}
