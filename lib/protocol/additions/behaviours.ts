import type { ProtocolConfig } from '../types.ts'

const RELEASE_0_6 = 6
const RELEASE_0_7 = 7
const RELEASE_0_8 = 8
const RELEASE_0_9 = 9

/** The values of the option `behavesLike`. A release that adds a behaviour adds itself here. */
export const RELEASES = { '0.7': RELEASE_0_7, '0.8': RELEASE_0_8, '0.9': RELEASE_0_9 } as const

export const NEWEST_RELEASE = '0.9'

/** Marble tests of 0.6 have drawn what `shortcuts: true` does without `behavesLike`. */
export const RELEASE_OF_SHORTCUTS = RELEASE_0_6

/**
 * What a node does in production, and leaves out under a `scheduler` of its own, because released marble tests must keep
 * their columns. Each row names the release that brought it, where 0.6 includes the earlier ones. The first rows follow
 * the option `shortcuts`, which production can switch off too.
 */
const BEHAVIOURS = {
  /** The leader tells idle followers of a commit at once, and they need not reply. */
  commitAnnouncements: 'shortcuts',
  /** A follower commits an entry as soon as its own disk and the leader's have it. */
  earlyCommits: 'shortcuts',
  /** A follower's request to read counts as its confirmation of the leader (thesis §6.4). */
  selfConfirmedReads: 'shortcuts',
  /** The servers of a new cluster learn each other's levels before entry 1. */
  levelsBeforeBootstrap: 'shortcuts',
  /** A former leader that lives says so in the log, for each consumer that is behind. */
  survivalMarks: 'shortcuts',

  /** Entry 1 of a reducer has the cluster's level, so that no seal has to follow. */
  levelInFirstEntry: RELEASE_0_6,
  /** Replies wait for the save of the cluster's id, but not for that of its confirmation. */
  repliesBeforeConfirmation: RELEASE_0_6,
  /** A leader that cannot append yet keeps the batches of followers, who would otherwise wait for two heartbeats. */
  earlyForwards: RELEASE_0_6,
  /** A server that has started asks the leader how far it must catch up. */
  catchUpRead: RELEASE_0_6,
  /** Timers wait longer for a silent peer whose connection is open. */
  grace: RELEASE_0_6,
  /** An election timeout grows by the time that the disk takes to save a vote. */
  ballotDelay: RELEASE_0_6,
  /** The last message of a step says so, and TCP sends before the node's subscribers get the step. */
  lastMessageMarks: RELEASE_0_6,
  /** A follower tells the leader that its disk is full or hangs. */
  stuckDiskReports: RELEASE_0_6,

  /** Servers compare the lists of their commands, and doubt the failure of a command that they lack. */
  commandLists: RELEASE_0_6,
  /** A server compares its state with those of the voters before it is ready. */
  startCheck: RELEASE_0_6,
  /** A leader whose repair stalls transfers its leadership. It came later, but corrects a cluster that answered nobody. */
  repairingLeadersTransfer: RELEASE_0_6,
  /** Databases are compared after each copy, and once a day. */
  audits: RELEASE_0_6,
  /** A snapshot has the form and the hashes of its state. They make it longer. */
  snapshotForms: RELEASE_0_6,
  /** A leader's own commands wait until its replay is checked. */
  proposalsAwaitReplay: RELEASE_0_6,
  /** A storage without a file for the bookmark saves it while the node runs, and not only at the stop. */
  periodicBookmarks: RELEASE_0_6,
  /** The storage gets a copy of the list of commands that failed in a database. */
  copiedFailures: RELEASE_0_6,

  /** Several chunks of a snapshot are in flight from its first byte on. */
  earlySnapshotWindow: RELEASE_0_6,
  /** A database takes a snapshot when its log is slow to apply, as a reducer always does. */
  timedDatabaseSnapshots: RELEASE_0_6,
  /** The node chooses how much of the log stays behind a snapshot. */
  automaticTail: RELEASE_0_6,

  /** A mark with the versions of the parts follows each upgrade. */
  partVersionMarks: RELEASE_0_7,
  /** Coordination switches to the rules of level 6, without a call that needs them. */
  rulesOfLevel6: RELEASE_0_7,
  /** `memory()` keeps the bookmark also within a `pipe`, so that no save has to. */
  pipedBookmarks: RELEASE_0_7,
  /** A repair warns if its storage cannot keep a backup. */
  unkeptStateNotices: RELEASE_0_7,

  /** A restore and a replay watch the heap: they drop the old state, rest and warn where it is short. */
  frugalRestores: RELEASE_0_8,
  /** `upgrade` asks the members before it refuses a version, also if none is known to have newer code. */
  versionsBeforeRefusal: RELEASE_0_8,
  /** The status has the level, and the seal that is due. A marble test may compare a whole status. */
  levelInStatus: RELEASE_0_8,
  /** A consumer begins to search for a deadly commit after the first death, so that the search costs fewer round trips. */
  narrowingSearch: RELEASE_0_8,
  /** The state machine gets a long backlog in several steps, as it reports its progress. */
  backlogInSteps: RELEASE_0_8,
  /** The leader asks whether any server runs a consumer or the stored schedules that wait. */
  dutyChecks: RELEASE_0_8,
  /** Coordination switches to the rules of level 7, without a call that needs them. */
  rulesOfLevel7: RELEASE_0_8,

  /** A leader transfers its leadership whenever it cannot answer for long, as in a slow replay. */
  unreadyLeadersTransfer: RELEASE_0_9,
  /** A command that changes the state counts as progress, so that `proposeWhenDue` does not slow down. */
  progressOfDueWork: RELEASE_0_9,
} as const

type Switches = Pick<ProtocolConfig, 'shortcuts' | 'behavioursUpTo'>

/** The only reader of these settings, so that the record above is complete. ESLint checks that. */
export function uses(switches: Switches, behaviour: keyof typeof BEHAVIOURS): boolean {
  const since = BEHAVIOURS[behaviour]
  return since === 'shortcuts'
    ? switches.shortcuts === true
    : (switches.behavioursUpTo ?? 0) >= since
}

/** The highest level whose rules coordination adopts without a call of `seal`. */
export function levelWithoutSeal(config: Switches): number {
  if (uses(config, 'rulesOfLevel7')) return Infinity
  return uses(config, 'rulesOfLevel6') ? 6 : 0
}
