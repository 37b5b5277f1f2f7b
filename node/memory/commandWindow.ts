import type { Reading } from './memoryWatch.ts'

/** What a handler may make of any command. */
const HANDLER_BYTES = 2 ** 20
/** The share of its heap that a full server can still take. */
const MARGIN = 0.03
const LEAST_COMMANDS = 4
/** Any command can leave this much garbage. */
const GARBAGE_BYTES = 64 * 1024

/**
 * Cheap commands say nothing about the next ones. So only a few commands with `grows` pass before the server looks at
 * what they have taken. That look needs no collection of garbage, and so costs cheap commands little.
 */
export class CommandWindow {
  #count = 0
  #room: number | undefined

  /** `ofVoters` is the least room that a voter has reported. */
  isUsedUp({ limit, used, size }: Reading, ofVoters: number): boolean {
    const free = Math.max(0, Math.min(limit - used, ofVoters))
    return this.#count >= Math.max(LEAST_COMMANDS, (free / 2 + MARGIN * size) / HANDLER_BYTES)
  }

  count(): void {
    this.#count++
  }

  /** Call it when all counted commands are applied. Returns the bytes that they have taken beyond the usual garbage. */
  renew({ room }: Pick<Reading, 'room'>): number {
    const taken = (this.#room ?? room) - room - this.#count * GARBAGE_BYTES
    ;[this.#room, this.#count] = [room, 0]
    return Math.max(0, taken)
  }
}
