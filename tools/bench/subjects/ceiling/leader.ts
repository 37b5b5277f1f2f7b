import type { Socket } from 'node:net'
import type { CommandObserver } from '../../harness/load.ts'
import { Block } from './block.ts'
import type { Disk } from './disk.ts'
import { AckReader } from './frame.ts'

/** Limit of commands in flight: a power of two. */
const MAX_IN_FLIGHT = 65_536

/**
 * Sends the commands of a turn as one frame to both followers and to its own disk. Reports each command as
 * applied once two of the three disks have it.
 */
export class Leader {
  readonly #ring = new Array<CommandObserver | undefined>(MAX_IN_FLIGHT)
  readonly #disk: Disk
  readonly #spare: Block[] = []
  /** Number of the last command on each disk, the leader's first. */
  readonly #matches: [number, number, number] = [0, 0, 0]
  #block = new Block()
  #submitted = 0
  #applied = 0
  #isScheduled = false

  constructor(
    disk: Disk,
    private readonly followers: readonly [Socket, Socket],
  ) {
    this.#disk = disk
    this.#readAcks(followers[0], 1)
    this.#readAcks(followers[1], 2)
  }

  submit(command: Uint8Array, observer: CommandObserver): void {
    if (this.#submitted - this.#applied >= MAX_IN_FLIGHT)
      throw new Error(`more than ${MAX_IN_FLIGHT} commands wait`)
    this.#block.add(command)
    this.#ring[this.#submitted++ % MAX_IN_FLIGHT] = observer
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(this.#replicate)
  }

  #readAcks(follower: Socket, place: 1 | 2): void {
    const acks = new AckReader()
    follower.on('data', (chunk) => {
      acks.read(chunk)
      this.#matches[place] = acks.last
      this.#applyCommitted()
    })
  }

  readonly #replicate = (): void => {
    this.#isScheduled = false
    const block = this.#block
    const last = this.#submitted
    const frame = block.seal(last)
    block.users = this.followers.length + 1
    for (const socket of this.followers) socket.write(frame, () => this.#release(block))
    this.#block = this.#spare.pop() ?? new Block()
    this.#disk.write([frame], () => {
      this.#release(block)
      this.#matches[0] = last
      this.#applyCommitted()
    })
  }

  #applyCommitted(): void {
    const [a, b, c] = this.#matches
    const commit = Math.max(Math.min(a, b), Math.min(Math.max(a, b), c))
    while (this.#applied < commit) {
      const at = this.#applied++ % MAX_IN_FLIGHT
      const observer = this.#ring[at]!
      this.#ring[at] = undefined
      observer.applied()
    }
  }

  #release(block: Block): void {
    if (--block.users > 0) return
    block.clear()
    this.#spare.push(block)
  }
}
