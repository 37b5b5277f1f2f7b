import type { ProtocolConfig } from '../types.ts'

type Switches = Pick<ProtocolConfig, 'shortcuts' | 'isInRealTime' | 'hasAllBehaviours'>

/** An option for our own rigs, which test all behaviours in virtual time. */
export const ALL_BEHAVIOURS: unique symbol = /* @__PURE__ */ Symbol.for('rxraft.allBehaviours')

/**
 * What a node does in production, and leaves out under a `scheduler` of its own, because released marble tests must keep
 * their columns. Each row names the setting that switches it on. The option `shortcuts: true` sets the first two. Marble
 * tests of 0.6 have drawn those, so later rows need the third, unless a test of production must show them.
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
  levelInFirstEntry: 'isInRealTime',
  /** Replies wait for the save of the cluster's id, but not for that of its confirmation. */
  repliesBeforeConfirmation: 'isInRealTime',
  /** A leader that cannot append yet keeps the batches of followers, who would otherwise wait for two heartbeats. */
  earlyForwards: 'isInRealTime',
  /** A server that has started asks the leader how far it must catch up. */
  catchUpRead: 'isInRealTime',
  /** Timers wait longer for a silent peer whose connection is open. */
  grace: 'isInRealTime',
  /** An election timeout grows by the time that the disk takes to save a vote. */
  ballotDelay: 'isInRealTime',
  /** The last message of a step says so, and TCP sends before the node's subscribers get the step. */
  lastMessageMarks: 'isInRealTime',
  /** A follower tells the leader that its disk is full or hangs. */
  stuckDiskReports: 'isInRealTime',

  /** Servers compare the lists of their commands, and doubt the failure of a command that they lack. */
  commandLists: 'isInRealTime',
  /** A server compares its state with those of the voters before it is ready. */
  startCheck: 'isInRealTime',
  /** Databases are compared after each copy, and once a day. */
  audits: 'isInRealTime',
  /** A snapshot has the form and the hashes of its state. They make it longer. */
  snapshotForms: 'isInRealTime',
  /** A leader's own commands wait until its replay is checked. */
  proposalsAwaitReplay: 'isInRealTime',
  /** A storage without a file for the bookmark saves it while the node runs, and not only at the stop. */
  periodicBookmarks: 'isInRealTime',
  /** The storage gets a copy of the list of commands that failed in a database. */
  copiedFailures: 'isInRealTime',

  /** Several chunks of a snapshot are in flight from its first byte on. */
  earlySnapshotWindow: 'isInRealTime',
  /** A database takes a snapshot when its log is slow to apply, as a reducer always does. */
  timedDatabaseSnapshots: 'isInRealTime',
  /** The node chooses how much of the log stays behind a snapshot. */
  automaticTail: 'isInRealTime',

  /** A mark with the versions of the parts follows each upgrade. */
  partVersionMarks: 'hasAllBehaviours',
  /** Coordination switches to the rules that the level allows, without a call that needs them. */
  rulesByLevel: 'hasAllBehaviours',
  /** `memory()` keeps the bookmark also within a `pipe`, so that no save has to. */
  pipedBookmarks: 'hasAllBehaviours',
  /** A restore and a replay watch the heap: they drop the old state, rest and warn where it is short. */
  frugalRestores: 'hasAllBehaviours',
  /** A repair warns if its storage cannot keep a backup. */
  unkeptStateNotices: 'hasAllBehaviours',
  /** `upgrade` asks the members before it refuses a version, also if none is known to have newer code. */
  versionsBeforeRefusal: 'hasAllBehaviours',
  /** The status has the level, and the seal that is due. A marble test may compare a whole status. */
  levelInStatus: 'hasAllBehaviours',
  /** A consumer begins to search for a deadly commit after the first death, so that the search costs fewer round trips. */
  narrowingSearch: 'hasAllBehaviours',
  /** The state machine gets a long backlog in several steps, as it reports its progress. */
  backlogInSteps: 'hasAllBehaviours',
} as const satisfies Record<string, keyof Switches>

/** The only reader of these settings, so that the record above is complete. ESLint checks that. */
export const uses = (config: Switches, behaviour: keyof typeof BEHAVIOURS): boolean =>
  config[BEHAVIOURS[behaviour]] === true
