import { combineLatest, distinctUntilChanged, map, tap, type Observable } from 'rxjs'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Cluster } from '../cluster.ts'
import { refuseSurplus } from '../arguments.ts'
import { beginExpectation } from './expectation.ts'
import {
  compareStream,
  END,
  ERROR,
  errorsAt,
  refuseUnknown,
  UNKNOWN,
  type DrawnEvent,
} from './compareStream.ts'
import type { Marks } from './diffMarbles.ts'
import { syntaxError, parseMarbles } from './marbleParser.ts'

/** What an expectation reads from a cluster. */
type LeaderSource = Pick<Cluster<never, never>, 'ids' | 'leader$'>

/** The server that each character stands for; `undefined` for no leader. */
type Alphabet = Readonly<Record<string, NodeId | undefined>>

const NO_LEADER = 'n'

/**
 * Compares the leader with a marble diagram, inside `testScheduler.run()`. Checks the leader that the server
 * `id` knows, or without `id` the one that more than half of all servers know.
 *
 * ```ts
 * const partitions$ = network('   -----------------(a|bc)-----------h--------')
 * const end$ = hot('              -------------------------------------------|')
 * const servers = cluster(3, { partitions$ })
 * expectLeader(servers, 'a').toBe('----------a----------------n--------b------')
 * expectLeader(servers, 'b').toBe('-----------a----------n---b----------------')
 * expectLeader(servers).toBe('     -----------a------------n--b---------------')
 * servers.connect(end$)
 * ```
 *
 * A character is the leader from its column on; `n` is no leader, as at the start. You can leave out `|`, the
 * end of the cluster. Spaces and times work as in RxJS's marbles. For ids longer than one character, pass
 * `names`: `toBe('---x', { x: 'server-1' })`.
 *
 * If the diagrams differ, `run()` throws an error that prints both. Throws `ConfigError` for an invalid
 * diagram.
 */
export function expectLeader(
  servers: LeaderSource,
  id?: NodeId,
): { toBe(picture: string, names?: Alphabet): void } {
  refuseSurplus('expectLeader', arguments.length, 2)
  const onCompared = beginExpectation('expectLeader')
  const leader$ = id === undefined ? majorityLeader(servers) : servers.leader$(id)
  const title =
    id === undefined ? 'the leader that most servers know' : `the leader that ${id} knows`
  return {
    toBe: function toBe(picture, names = {}) {
      const test = onCompared()
      refuseSurplus('toBe', arguments.length, 2)
      refuseUnknown(picture, "'its-id'")
      const alphabet = { ...defaultAlphabet(servers.ids), ...names }
      const { changes, length } = parse(picture, alphabet)
      const fail = errorsAt(toBe)
      let last: NodeId | undefined
      const letter$ = leader$.pipe(
        tap((leader) => (last = leader)),
        map((leader) => characterFor(leader, alphabet)),
      )
      const until = compareStream(test, { changes, length, draw }, letter$, (text) =>
        fail(`${title}:\n${text}`),
      )
      test.leaderDiagrams.push({ ids: servers.ids, id, until, lastLeader: () => last })
    },
  }
}

/** The leader that more than half of all servers know. */
function majorityLeader({ ids, leader$ }: LeaderSource): Observable<NodeId | undefined> {
  return combineLatest(ids.map((id) => leader$(id))).pipe(
    map((known) =>
      ids.find((id) => known.filter((leader) => leader === id).length > ids.length / 2),
    ),
    distinctUntilChanged(),
  )
}

/** Default characters: ids of one character, and `n` for no leader. */
const defaultAlphabet = (ids: readonly NodeId[]): Alphabet => ({
  [NO_LEADER]: undefined,
  ...Object.fromEntries(ids.filter((id) => id.length === 1).map((id) => [id, id])),
})

/** The first character for a server, or `?` if it has none. */
const characterFor = (leader: NodeId | undefined, alphabet: Alphabet): string =>
  Object.keys(alphabet).find((letter) => alphabet[letter] === leader && letter.length === 1) ??
  UNKNOWN

function parse(
  picture: string,
  alphabet: Alphabet,
): { changes: readonly DrawnEvent[]; length: Millis } {
  const { frames, length } = parseMarbles('leader', picture)
  const letters = Object.keys(alphabet)
  const changes = frames.map(({ at, text, positions }): DrawnEvent => {
    if (text === END) return [at, END]
    if (letters.includes(text)) return [at, characterFor(alphabet[text], alphabet)]
    if (text === ERROR) return [at, text]
    const allowed = ['-', ...letters, END, 'a time between spaces such as 10ms'].join(', ')
    throw syntaxError('leader', picture, positions[0]! - 1, `one of ${allowed}`)
  })
  return { changes, length }
}

/** Draws one column per ms. Only the last change within a column is drawn, and only if the leader changed. */
function draw(changes: readonly DrawnEvent[]): Marks {
  const latest = new Map(changes.map(([at, character]) => [Math.floor(at), character]))
  return [...latest]
    .sort(([a], [b]) => a - b)
    .filter(([, character], i, all) => character !== (all[i - 1]?.[1] ?? NO_LEADER))
}
