import { asapScheduler, NEVER } from 'rxjs'
import { initialConfiguration, withPriorities } from '../../lib/members.ts'
import type { SessionLimits } from '../../lib/requests/sessions.ts'
import type { ProtocolConfig } from '../../lib/types.ts'
import { msgpack } from '../codec.ts'
import { checkOptions, checkAdapters, isDurable, LONGEST_STALL } from './checks.ts'
import { microtaskScheduler } from '../support/microtasks.ts'
import { monotonicScheduler } from '../support/monotonic.ts'
import { noTransport, noStorage } from './noAdapters.ts'
import { warnings } from './warnings.ts'
import type { RaftOptions } from './options.ts'

/** The options of a node, checked and with every default. */
export interface Settings<S, C, R, Q, A> extends Required<
  Omit<RaftOptions<S, C, R, Q, A>, 'strict' | 'tuned' | 'turns'>
> {
  readonly strict: boolean | undefined
  readonly protocol: ProtocolConfig
  /** Returns the seed of a stamp. */
  readonly drawSeed: () => string
}

/** The settings of the engine, which does not depend on the types of commands and results. */
export type EngineSettings = Omit<Settings<never, never, never, never, never>, 'machine' | 'codec'>

const MIB = 1024 * 1024

/** Fills in the defaults. Throws `ConfigError` for the first invalid option. */
export function resolveSettings<S, C, R, Q, A>(
  options: RaftOptions<S, C, R, Q, A>,
): Settings<S, C, R, Q, A> {
  const given = Object.fromEntries(
    Object.entries(renameDeprecated(options)).filter(([, value]) => value !== undefined),
  ) as RaftOptions<S, C, R, Q, A>
  const electionTimeout = given.electionTimeout ?? electionTimeoutFor(given)
  const { scheduler = monotonicScheduler, random } = given
  const filled = {
    ...defaults,
    // The snapshot of a durable machine costs one sync, and a short log makes a quick start.
    ...(isDurable(given.machine) && { snapshotBytes: 4 * MIB }),
    electionTimeout,
    codec: msgpack<C>(),
    maxCommandBytes: Math.min(MIB, options.maxAppendBytes || MIB),
    members: [options.id],
    log: warnings(options.id),
    strict: undefined,
    now: () => (scheduler === monotonicScheduler ? Date : scheduler).now(),
    diskStall: defaultDiskStall(electionTimeout),
    turnScheduler: given.scheduler === undefined ? microtaskScheduler : asapScheduler,
    ...given,
  }
  checkOptions(filled)
  checkAdapters(given)
  const isSnapshotProportional =
    (given.snapshotEntries ?? given.snapshotBytes) === undefined && !isDurable(given.machine)
  return {
    ...filled,
    drawSeed: () => (random ? drawSeed(random, 4) : crypto.randomUUID().replaceAll('-', '')),
    protocol: {
      ...protocolConfig(filled),
      isSnapshotProportional,
      machineVersion: filled.machine.version,
      machine:
        filled.machine.clock === true && !isDurable(given.machine) ? { hasClock: true } : undefined,
      compares: true,
    },
  }
}

/** Copies the deprecated options to their new names. */
function renameDeprecated<S, C, R, Q, A>(options: RaftOptions<S, C, R, Q, A>): object {
  const { tuned, turns, adaptiveTimeouts = tuned, turnScheduler = turns } = options
  return { ...options, adaptiveTimeouts, turnScheduler }
}

/** A server copies commands up to this size too fast to miss a heartbeat. */
const SMALL_BYTES = 4 * MIB
const LARGEST_COMMAND = 64 * MIB

/**
 * The default election timeout. It stays the shortest one if the program sets `diskStall`: a longer one could
 * exceed that value, which then would be refused.
 */
function electionTimeoutFor({
  maxCommandBytes = 0,
  diskStall,
}: Pick<RaftOptions<never, never, never>, 'maxCommandBytes' | 'diskStall'>): readonly [
  number,
  number,
] {
  const [min] = defaults.electionTimeout
  const isLarge = maxCommandBytes > SMALL_BYTES && diskStall === undefined
  if (!isLarge) return defaults.electionTimeout
  // `checkOptions` refuses a larger `maxCommandBytes` under its own name.
  const bytes = Math.min(maxCommandBytes, LARGEST_COMMAND)
  const shortest = Math.ceil(min + (25 * (bytes - SMALL_BYTES)) / MIB)
  return [shortest, 2 * shortest]
}

/** Ten times the longest election timeout. `checkOptions` refuses an invalid range later. */
const defaultDiskStall = (range: unknown): number =>
  Array.isArray(range) ? Math.min(10 * Number(range[1]), LONGEST_STALL) : LONGEST_STALL

const defaults = {
  storage: noStorage,
  transport: noTransport,
  witnesses: [],
  addresses: {},
  priorities: {},
  electionTimeout: [150, 300],
  adaptiveTimeouts: false,
  heartbeat: 50,
  preVote: true,
  checkQuorum: true,
  leaseReads: false,
  forward: false,
  autoUpgrade: false,
  failEntries: [],
  maxClockDrift: 0.1,
  maxAppendBytes: MIB,
  maxInflightMessages: 256,
  maxInflightBytes: 16 * MIB,
  maxUncommittedBytes: 64 * MIB,
  slabBytes: 64 * MIB,
  snapshotEntries: 1_000_000,
  snapshotBytes: 64 * MIB,
  snapshotTailBytes: 16 * MIB,
  maxConsumerLagBytes: 128 * MIB,
  full$: NEVER,
  initialMembers$: NEVER,
  maxSessions: 10_000,
  maxOpenProposals: 65_536,
  maxOpenQueries: 65_536,
  sessionEntries: 100_000_000,
  fingerprintEntries: 1_024,
  proposeTimeout: 5_000,
  queryTimeout: 5_000,
  random: Math.random,
  scheduler: monotonicScheduler,
} as const

/** The settings of the reducer. */
function protocolConfig(options: Omit<EngineSettings, 'protocol' | 'drawSeed'>): ProtocolConfig {
  const { id, members, witnesses, addresses } = options
  const { preVote, checkQuorum, leaseReads, maxClockDrift } = options
  const { diskStall, maxAppendBytes, maxInflightMessages, maxInflightBytes, maxUncommittedBytes } =
    options
  const { snapshotEntries, snapshotBytes, snapshotTailBytes } = options
  const [shortest, electionTimeoutMax] = options.electionTimeout
  // A server refuses votes against its leader only for the shortest election timeout, so no lease may be
  // longer.
  const electionTimeoutMin =
    options.adaptiveTimeouts === false ? shortest : options.adaptiveTimeouts.atLeast
  return {
    id,
    identitySeed: drawSeed(options.random, 3),
    members: withPriorities(
      initialConfiguration(members, addresses, witnesses),
      options.priorities,
    ),
    electionTimeoutMin,
    electionTimeoutMax,
    isAdaptive: options.adaptiveTimeouts !== false,
    preVote,
    checkQuorum,
    diskStall,
    lease: leaseReads ? electionTimeoutMin / (1 + maxClockDrift) : 0,
    forward: options.forward,
    maxAppendBytes,
    maxInflightMessages,
    maxInflightBytes,
    maxUncommittedBytes,
    snapshotEntries,
    snapshotBytes,
    snapshotTailBytes,
  }
}

/** 8 random hex digits for each word. */
const drawSeed = (random: () => number, words: number): string =>
  Array.from({ length: words }, () =>
    Math.floor(random() * 2 ** 32)
      .toString(16)
      .padStart(8, '0'),
  ).join('')

/** The limits of sessions that this server opens. They are in the log, so every server applies the same ones. */
export const sessionLimits = (
  options: Pick<EngineSettings, 'maxSessions' | 'maxOpenProposals' | 'sessionEntries'>,
): SessionLimits => ({
  sessions: options.maxSessions,
  results: options.maxOpenProposals,
  entries: options.sessionEntries,
})
