import { forkJoin, type Observable } from 'rxjs'
import { Diverged } from '../../../lib/errors.ts'
import type { Prng } from '../profile/prng.ts'
import type { VirtualClock } from '../time/virtualClock.ts'
import type { ApplicationServer } from './applicationServer.ts'
import { expectedDifference } from './outcomeChecker.ts'

/** A run whose faults have ended. */
interface Run {
  readonly clock: VirtualClock
  readonly chance: Prng
  readonly servers: readonly ApplicationServer[]
  violate(checker: string, message: string): void
  count(kind: string): void
}

/** Servers find a difference within this time, in an idle cluster. */
const DETECTION_MS = 1_000
const LIVENESS_MS = 10_000

const stateOf = ({ step }: ApplicationServer) => step!.state

const leaderOf = ({ servers }: Run) =>
  servers.find((server) => server.node && stateOf(server).role.type === 'leader')

function membersOf(run: Run, ...lists: readonly ('voters' | 'learners')[]): ApplicationServer[] {
  const { members } = stateOf(leaderOf(run) ?? run.servers[0]!)
  return run.servers.filter(
    ({ id }) => lists.some((list) => members[list].includes(id)) && !members.witnesses.includes(id),
  )
}

function runUntil({ clock }: Run, what: string, holds: () => boolean): void {
  const deadline = clock.now() + LIVENESS_MS
  while (!holds()) {
    if (clock.now() > deadline) throw new Error(`${what} takes over ${LIVENESS_MS} ms`)
    clock.runUntil(clock.now() + 5)
  }
}

/** Returns the first value or the error of a call. */
function finish<T>(run: Run, what: string, call$: Observable<T>): T | Error {
  const ends: (T | Error)[] = []
  call$.subscribe({
    next: (value) => ends.push(value),
    error: (error: unknown) => ends.push(error as Error),
  })
  runUntil(run, what, () => ends.length > 0)
  return ends[0]!
}

function isQuiet(run: Run): boolean {
  const leader = leaderOf(run)
  return (
    leader !== undefined &&
    membersOf(run, 'voters', 'learners').every((server) => {
      const { appliedIndex, comparison, term } = stateOf(server)
      const led = stateOf(leader)
      return (
        server.node && !comparison.repair && term === led.term && appliedIndex === led.log.lastIndex
      )
    })
  )
}

/** Requires that exactly the servers without a majority refuse, and name the right entry. */
export function checkQuietCluster(run: Run): void {
  runUntil(run, 'catching up', () => isQuiet(run))
  run.clock.runUntil(run.clock.now() + DETECTION_MS)
  const voters = membersOf(run, 'voters').map(({ ledger }) => ledger)
  for (const server of membersOf(run, 'voters', 'learners')) {
    const { id, node, ledger } = server
    const expected = expectedDifference(ledger, voters)
    const read = finish(run, 'a read', node!.query('all', { consistency: 'stale' }))
    if (expected === undefined) {
      if (String(read) !== String(ledger))
        run.violate('no false alarm', `${id} has a majority, but reads ${String(read)}`)
      continue
    }
    run.count('difference')
    if (!(read instanceof Diverged) || read.index !== expected) {
      run.violate(
        'no difference unreported',
        `${id} differs at entry ${expected}, but reads ${String(read)}`,
      )
    }
  }
  if (voters.some((ledger) => expectedDifference(ledger, voters) === undefined)) {
    runUntil(
      run,
      'finding a leader that does not differ',
      () => isQuiet(run) && !stateOf(leaderOf(run)!).comparison.difference,
    )
  }
  checkVerification(run)
}

/** Its barrier also shows that the log has its quorum. */
function checkVerification(run: Run): void {
  const servers = membersOf(run, 'voters', 'learners')
  const states = new Set(servers.map(({ ledger }) => String(ledger))).size
  const found = finish(run, 'verify()', run.chance.pick(servers).node!.verify())
  if (found instanceof Error) throw found
  if (found.groups.length !== states || found.isEqual !== (states === 1)) {
    run.violate(
      'verification',
      `there are ${states} states, but verify() gives ${JSON.stringify(found)}`,
    )
  }
}

/** Gives all servers the state of any one. Returns whether some had another. */
export function repairAll(run: Run): boolean {
  const servers = membersOf(run, 'voters', 'learners')
  const { id: from, ledger } = run.chance.pick(servers)
  const differing = () => servers.filter((server) => String(server.ledger) !== String(ledger))
  if (differing().length === 0) return false
  const end = finish(
    run,
    'repair()',
    forkJoin(differing().map(({ node }) => node!.repair({ from }))),
  )
  if (end instanceof Error) throw end
  for (const { id } of differing()) run.violate('repair', `${id} lacks the state of ${from}`)
  return true
}
