// The frames and the codec of the client's protocol carry the calls. An item names a member, so it needs no code of its own.
import { ByteReader } from '../../../adapters/client/protocol/byteReader.ts'
import { FrameWriter } from '../../../adapters/client/protocol/frameWriter.ts'
import { HEADER_BYTES } from '../../../adapters/net/frame.ts'
import { decode } from '../../../lib/codec/decode.ts'
import { encode } from '../../../lib/codec/encode.ts'
import { encodeState } from '../../../lib/codec/encodeState.ts'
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

/** Marks a value that is encoded as for a snapshot, which takes cycles, and leaves functions out. */
const AS_STATE = 0x80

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

  /** Copies the value at once, because it may be borrowed. Throws `NotReplicable`, whose path begins with `name`. */
  add(code: ItemCode, id: number, value: unknown, name: string, isState = false): void {
    const bytes =
      value === null ? NULL : isState ? encodeState(value) : encode(value, 'message', name)
    this.addBytes(isState ? code | AS_STATE : code, id, bytes)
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

const asMessage = (bytes: Uint8Array, at: number, end: number) =>
  at === end ? null : decode(bytes, at, end, 'message')
const asState = (bytes: Uint8Array, at: number, end: number) =>
  at === end ? null : decode(bytes, at, end, 'state')

export function readItems(
  frame: Uint8Array,
  onItem: (code: ItemCode, id: number, value: unknown) => void,
): void {
  for (const reader = new ByteReader(frame.subarray(HEADER_BYTES)); !reader.isAtEnd;) {
    const [code, id] = [reader.u8(), reader.u32()]
    if (code === ITEM.apply) onItem(code, id, ['apply', reader.readBytes()])
    else
      onItem((code & ~AS_STATE) as ItemCode, id, reader.read(code & AS_STATE ? asState : asMessage))
  }
}
