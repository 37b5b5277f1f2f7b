import { asyncScheduler, Observable, type SchedulerLike } from 'rxjs'
import type { Cut, Partition } from '../../../adapters/transport/memory.ts'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import { drawnBy, drawnMarbles } from './drawings.ts'
import { syntaxError, parseMarbles, type MarbleFrame } from './marbleParser.ts'
import { currentTest } from './marbleTest.ts'

/**
 * Draws partitions for the `partitions$` of a cluster or a network.
 *
 * ```
 * network   -----(a|bc)----h---     a cannot reach b and c, for ten columns
 * emits     -----p---------u---     p = [['a'], ['b', 'c']], u = undefined
 * ```
 *
 * - `(a|bc)`, `(a|b|c)`: servers can reach only those in their own group. Servers that are not named form one
 *   more group, so `(a)` separates `a` from all others.
 * - `h`: healed; all servers can reach each other.
 * - Time passes as in RxJS's marbles: each character takes 1 ms, also within a group, which happens at its
 *   `(`. Spaces are ignored. `10ms`, `1.5s` or `2m` between spaces passes at once.
 *
 * The stream is hot: its first column is the moment of the call. A late subscriber gets the current state at
 * once. It never completes.
 *
 * Throws `ConfigError` for an invalid diagram, with the position of the character.
 *
 * @param scheduler Default: `asyncScheduler`, which is virtual inside `testScheduler.run()`.
 */
export function network(
  picture: string,
  scheduler: SchedulerLike = asyncScheduler,
): Observable<Partition> {
  return play('network', picture, (frame) => parsePartition(picture, frame), scheduler)
}

/**
 * Draws one-way cuts for the `cuts$` of a cluster or a network.
 *
 * ```
 * cuts      ---(a>bc)---h---     messages from a to b and c are lost; those to a arrive
 * emits     ---p--------u---     p = [['a', 'b'], ['a', 'c']], u = []
 * ```
 *
 * `(a>b|c>a)` makes two cuts at once. Each group replaces the previous one. Everything else works as in
 * {@link network}.
 */
export function cuts(
  picture: string,
  scheduler: SchedulerLike = asyncScheduler,
): Observable<readonly Cut[]> {
  return play('cuts', picture, (frame) => parseCuts(picture, frame), scheduler)
}

function parsePartition(picture: string, frame: MarbleFrame): Partition {
  if (frame.text === 'h') return undefined
  const refuse = errorsIn('network', picture, frame)
  if (!frame.text.startsWith('(')) throw refuse(0, expectedSyntax('(a|bc)'))
  const groups: string[][] = [[]]
  const seen = new Set<string>()
  for (const [i, character] of [...groupContent(frame)].entries()) {
    if (character === '>') throw refuse(i + 1, 'a | between groups: draw one-way cuts with cuts()')
    if (character === '|') {
      if (groups.at(-1)!.length === 0) throw refuse(i + 1, 'a server, for a group has one at least')
      groups.push([])
    } else {
      if (!isName(character)) throw refuse(i + 1, NAME)
      if (seen.has(character)) throw refuse(i + 1, 'a server that is in no other group')
      seen.add(character)
      groups.at(-1)!.push(character)
    }
  }
  if (groups.at(-1)!.length > 0) return groups
  throw refuse(frame.text.length - 1, 'a server, for a group has one at least')
}

function parseCuts(picture: string, frame: MarbleFrame): readonly Cut[] {
  if (frame.text === 'h') return []
  const refuse = errorsIn('cuts', picture, frame)
  if (!frame.text.startsWith('(')) throw refuse(0, expectedSyntax('(a>bc)'))
  let at = 1
  return groupContent(frame)
    .split('|')
    .flatMap((way) => {
      const [, froms = '', arrow = '', tos = ''] = /^([^>]*)(>?)([^>]*)/.exec(way)!
      const start = at
      at += way.length + 1
      const bad = [...way].findIndex((character) => character !== '>' && !isName(character))
      if (bad >= 0) throw refuse(start + bad, NAME)
      if (froms === '') throw refuse(start, 'a server, from whom nothing passes')
      if (arrow === '') throw refuse(start + froms.length, 'a >, as in (a>bc)')
      if (tos === '') throw refuse(start + froms.length + 1, 'a server, to whom nothing passes')
      const read = froms.length + 1 + tos.length
      if (read < way.length) throw refuse(start + read, 'a | before the next cut')
      return [...froms].flatMap((from) => [...tos].map((to): Cut => [from, to]))
    })
}

const NAME = 'the one-letter name of a server'
const isName = (character: string): boolean => !/[-\s()|>]/.test(character)
const groupContent = ({ text }: MarbleFrame): string => text.slice(1, -1)
const expectedSyntax = (group: string): string =>
  `one of -, ${group}, h, a time between spaces such as 10ms`

const errorsIn =
  (name: string, picture: string, { positions }: MarbleFrame) =>
  (index: number, expected: string): ConfigError =>
    syntaxError(name, picture, positions[index]! - 1, expected)

/** Plays a diagram from this moment on. */
export function play<T>(
  name: string,
  picture: string,
  valueOf: (frame: MarbleFrame) => T,
  scheduler: SchedulerLike,
): Observable<T> {
  const events = parseMarbles(name, picture).frames.map(
    (frame) => [frame.at, valueOf(frame)] as const,
  )
  const start = scheduler.now()
  const marbles = events.map(([at, value]) => [start + at, value] as const)
  const drawing = { call: name, picture, marbles, isPlayed: false }
  currentTest()?.drawings.push(drawing)
  const played$ = new Observable<T>((subscriber) => {
    drawing.isPlayed = true
    const now: Millis = scheduler.now() - start
    if (now < 0) {
      subscriber.error(
        new ConfigError(
          name,
          picture,
          'drawn on the clock on which it is played: draw it inside run()',
        ),
      )
      return
    }
    const latest = events.filter(([at]) => at <= now).at(-1)
    if (latest !== undefined) subscriber.next(latest[1])
    for (const [at, value] of events) {
      if (at > now) subscriber.add(scheduler.schedule(() => subscriber.next(value), at - now))
    }
  })
  drawnMarbles.set(played$, marbles)
  drawnBy.set(played$, name)
  for (const [, value] of events) if (value) drawnBy.set(value, name)
  return played$
}
