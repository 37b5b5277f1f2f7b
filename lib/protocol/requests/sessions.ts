import { type Outcome, RaftError } from '../errors.ts'
import { readU64, writeU64 } from '../support/integers.ts'
import type { Index, Position } from '../types.ts'

/**
 * Sessions make sure that a command is applied once, even if a client sends it twice (§8, thesis §6.3). A session is named after the
 * log entry that opened it. So an unknown session has expired, and is never a new one. The term is part of the name, because another
 * entry may replace one that is not committed yet.
 */
export type Session = Position

/** The id of a command, which stays the same when the command is proposed again. */
export interface RequestHeader {
  readonly session: Session
  /** The command's number in its session, from 0 on. */
  readonly sequence: number
  /** The client has the results of all commands before this one: servers may drop them. It can carry the flag of `floors.ts`. */
  readonly lowest: number
}

/** The limits of a session. They are in the log, so that all servers use the same. */
export interface SessionLimits {
  /** The most sessions in the cluster. Beyond them, the least recently used one expires. */
  readonly sessions: number
  /** The most results that a session keeps. Beyond them, the one with the lowest number is dropped. */
  readonly results: number
  /** A session expires after this many entries without being used. */
  readonly entries: number
}

/** Bytes before the command: four integers of 8 bytes, little endian. Index 0 opens a session. */
export const SESSION_HEADER_BYTES = 32

/**
 * The owner of the sessions that a server opens for itself. An owner is a short ASCII text behind the header that opens
 * a session. It changes no result, so it needs no level: earlier releases write none, and ignore it.
 */
export const SERVER_OWNER = '-'

const MAX_OWNER_BYTES = 64

export const encodeOwner = (owner: string): Uint8Array =>
  Uint8Array.from(owner, (character) => character.charCodeAt(0))

/** Reads the owner in the payload from `start` to `end` that opens a session. Empty if it has none. */
export const readOwner = (bytes: Uint8Array, start: number, end: number): string =>
  String.fromCharCode(
    ...bytes.subarray(start + SESSION_HEADER_BYTES, end).subarray(0, MAX_OWNER_BYTES),
  )

/** Writes the header before a command. */
export function writeRequest(bytes: Uint8Array, at: number, request: RequestHeader): void {
  const { session, sequence, lowest } = request
  writeHeader(bytes, at, session.index, session.term, sequence, lowest)
}

/** Writes the header that opens a session. */
export function writeSessionLimits(bytes: Uint8Array, at: number, limits: SessionLimits): void {
  writeHeader(bytes, at, 0, limits.sessions, limits.results, limits.entries)
}

function writeHeader(
  bytes: Uint8Array,
  at: number,
  first: number,
  second: number,
  third: number,
  fourth: number,
): void {
  writeU64(bytes, at, first)
  writeU64(bytes, at + 8, second)
  writeU64(bytes, at + 16, third)
  writeU64(bytes, at + 24, fourth)
}

/**
 * Reads the headers of a `request` batch: the id of a command, or the limits of a new session. Each read reuses the same object, so copy
 * what you need longer.
 */
export class RequestReader {
  readonly #session = { index: 0, term: 0 }
  readonly #request = { session: this.#session, sequence: 0, lowest: 0 }

  /** Reads the payload from `start` to `end`. `undefined` if it is too short to have a header. */
  read(bytes: Uint8Array, start: number, end: number): RequestHeader | SessionLimits | undefined {
    if (end < start + SESSION_HEADER_BYTES) return undefined
    const index = readU64(bytes, start)
    const second = readU64(bytes, start + 8)
    const third = readU64(bytes, start + 16)
    const fourth = readU64(bytes, start + 24)
    if (index === 0) return { sessions: second, results: third, entries: fourth }
    this.#session.index = index
    this.#session.term = second
    this.#request.sequence = third
    this.#request.lowest = fourth
    return this.#request
  }
}

/**
 * The servers have dropped the session, or the result of this command. With outcome `unknown`, an earlier attempt may have taken
 * effect, and the same proposal always fails from here on. With `none`, the command did not take effect.
 */
export class SessionExpired extends RaftError {
  readonly code = 'session-expired'
  override readonly retryable: boolean

  constructor(
    readonly session: Index,
    override readonly outcome: Outcome,
    /** The command has succeeded, and only its result is gone. The outcome is `unknown`, since a new call would repeat it. */
    readonly wasApplied = false,
  ) {
    super(
      wasApplied
        ? 'the command was applied, but its result is no longer kept: read the state, and do not send the command again'
        : `session ${session} has expired: ` +
            (outcome === 'none'
              ? 'the command did not take effect'
              : 'its outcome is unknown for good'),
    )
    this.retryable = outcome === 'none'
  }
}
