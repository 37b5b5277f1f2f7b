import { ConfigError } from '../../lib/errors.ts'
import { HIGHEST_PRIORITY, isPriority, isVoterCount } from '../../lib/members.ts'
import type { InitialMembers, MembershipChange } from '../../lib/types.ts'
import { isWitnessMajorityPossible } from '../../lib/membership/witnesses.ts'
import { MAX_TIMER_MS } from '../support/deadlines.ts'
import type { RaftOptions } from './options.ts'

/** Options of a program that TypeScript did not check. */
type UncheckedOptions = { readonly [K in keyof RaftOptions<unknown, unknown, unknown>]?: unknown }

const KIB = 1024
const MIB = 1024 * KIB

/** In milliseconds. For a longer time, use `Infinity`. */
export const LONGEST_STALL = 3_600_000

const ranges = {
  maxAppendBytes: [KIB, 64 * MIB],
  maxCommandBytes: [1, 64 * MIB],
  maxInflightMessages: [1, 65_536],
  maxInflightBytes: [KIB, 4096 * MIB],
  maxUncommittedBytes: [KIB, 4096 * MIB],
  maxSessions: [1, 1_000_000],
  maxOpenProposals: [1, 1_000_000],
  maxOpenQueries: [1, 1_000_000],
  sessionEntries: [1, Number.MAX_SAFE_INTEGER],
  fingerprintEntries: [1, Number.MAX_SAFE_INTEGER],
  snapshotEntries: [1, Number.MAX_SAFE_INTEGER],
  slabBytes: [2 ** 16, 2 ** 30],
  snapshotBytes: [1, Number.MAX_SAFE_INTEGER],
  snapshotTailBytes: [0, Number.MAX_SAFE_INTEGER],
  maxConsumerLagBytes: [0, Number.MAX_SAFE_INTEGER],
} as const

/** Throws `ConfigError` for the first invalid option. Expects all defaults to be filled in. */
export function checkOptions(options: UncheckedOptions): void {
  checkParts(options)
  checkMachine(options)
  checkMembers(options)
  checkWitnesses(options)
  checkAddresses(options)
  checkPriorities(options)
  checkLease(options)
  checkTimes(options)
  checkAdaptiveTimeouts(options)
  checkStall(options)
  checkSizes(options)
}

/** Throws `ConfigError` if a cluster of several servers has no transport or no storage. */
export function checkAdapters({ members, transport, storage }: UncheckedOptions): void {
  if (!Array.isArray(members) || members.length === 1) return
  const why =
    members.length === 0
      ? 'given, because this server joins a cluster'
      : 'given, because there is more than one member'
  assertOption('transport', transport, transport !== undefined, why)
  assertOption(
    'storage',
    storage,
    storage !== undefined,
    `${why}: a server must not forget its vote`,
  )
}

function checkParts(options: UncheckedOptions): void {
  const { id, machine, codec, scheduler, turnScheduler, log, strict } = options
  assertOption('id', id, isName(id), "a non-empty string, such as 'a'")
  assertOption('machine', machine, has(machine, 'apply'), 'an object with `initial` and `apply`')
  const isCodec = has(codec, 'encode') && has(codec, 'decode')
  assertOption('codec', codec, isCodec, 'an object with `encode` and `decode`')
  const isClock = has(scheduler, 'now') && has(scheduler, 'schedule')
  for (const name of ['full$', 'initialMembers$'] as const) {
    assertOption(name, options[name], has(options[name], 'subscribe'), 'an Observable')
  }
  assertOption('scheduler', scheduler, isClock, 'a scheduler, with `now` and `schedule`')
  assertOption(
    'turnScheduler',
    turnScheduler,
    has(turnScheduler, 'schedule'),
    'a scheduler, with `schedule`',
  )
  const isChoice = strict === undefined || typeof strict === 'boolean'
  assertOption('strict', strict, isChoice, 'true or false')
  const isLog = log === false || typeof log === 'function'
  assertOption('log', log, isLog, 'a function that takes a notice, or false')
  for (const name of ['storage', 'transport', 'random', 'now'] as const) {
    assertOption(name, options[name], typeof options[name] === 'function', 'a function')
  }
  for (const name of ['preVote', 'checkQuorum', 'leaseReads', 'forward', 'autoUpgrade'] as const) {
    assertOption(name, options[name], typeof options[name] === 'boolean', 'true or false')
  }
}

/** Whether a machine keeps its state in a database of its own. */
export const isDurable = (machine: unknown): boolean =>
  has(machine, 'open') && !('initial' in (machine as object))

function checkMachine({ machine, failEntries }: UncheckedOptions): void {
  const isIndex = (index: unknown): boolean => Number.isSafeInteger(index) && Number(index) > 0
  const areEntries =
    failEntries === 'find' || (Array.isArray(failEntries) && failEntries.every(isIndex))
  assertOption(
    'failEntries',
    failEntries,
    areEntries,
    "indexes of entries, such as [52], or 'find'",
  )
  const parts = machine as Readonly<Record<string, unknown>>
  const { version = 0, clock = false } = parts
  assertOption('machine.clock', clock, typeof clock === 'boolean', 'true or false')
  const isVersion = Number.isSafeInteger(version) && Number(version) >= 0
  assertOption('machine.version', version, isVersion, 'a whole number, 0 or more')
  if (!isDurable(machine)) return
  const { commitDelay = 0 } = parts
  const isDelay = typeof commitDelay === 'number' && commitDelay >= 0 && commitDelay <= 60_000
  assertOption('machine.commitDelay', commitDelay, isDelay, 'milliseconds from 0 to 60000')
  for (const name of ['commit', 'sync', 'snapshot', 'stage', 'restore', 'close']) {
    assertOption(
      `machine.${name}`,
      parts[name],
      has(machine, name),
      'a function, because the machine has `open`',
    )
  }
}

/** A lease is safe only if the leader steps down in time, and if clocks run at nearly the same speed. */
function checkLease({ leaseReads, checkQuorum, maxClockDrift }: UncheckedOptions): void {
  const isSafe = leaseReads !== true || checkQuorum === true
  assertOption('leaseReads', leaseReads, isSafe, 'false, because checkQuorum is false')
  const isShare = isNumber(maxClockDrift) && maxClockDrift >= 0 && maxClockDrift <= 1
  assertOption('maxClockDrift', maxClockDrift, isShare, 'from 0 to 1')
}

/** Throws `ConfigError` for a value of `initialMembers$` that the options `members` and `addresses` would refuse. */
export function checkInitialMembers(id: string, { voters, addresses }: InitialMembers): void {
  checkMembers({ id, members: voters })
  checkAddresses({ members: voters, addresses })
}

function checkMembers({ id, members }: UncheckedOptions): void {
  const names: readonly unknown[] = Array.isArray(members) ? members : []
  assertOption(
    'members',
    members,
    Array.isArray(members) && names.every(isName),
    'an array of non-empty strings',
  )
  const isMember = names.length === 0 || names.includes(id)
  assertOption('members', members, isMember, `with this node's id "${String(id)}" among them`)
  assertOption('members', members, new Set(names).size === names.length, 'without repetition')
}

function checkWitnesses({ members, witnesses }: UncheckedOptions): void {
  const voters = members as readonly unknown[]
  const names: readonly unknown[] = Array.isArray(witnesses) ? witnesses : []
  const areMembers = Array.isArray(witnesses) && names.every((id) => voters.includes(id))
  assertOption('witnesses', witnesses, areMembers, 'an array of members')
  assertOption('witnesses', witnesses, new Set(names).size === names.length, 'without repetition')
  const isFew = !isWitnessMajorityPossible(voters.length, names.length)
  const half = Math.floor(voters.length / 2)
  assertOption(
    'witnesses',
    witnesses,
    isFew,
    `at most half of the members: ${half} of ${voters.length}`,
  )
}

function checkAddresses({ addresses }: UncheckedOptions): void {
  const isMap = isMapOf(addresses, (address) => typeof address === 'string')
  assertOption('addresses', addresses, isMap, 'an object with an address for each server')
}

function checkPriorities({ priorities, members }: UncheckedOptions): void {
  assertOption('priorities', priorities, isMapOf(priorities, isPriority), PRIORITIES)
  const isKnown = (id: string): boolean => (members as readonly unknown[]).includes(id)
  const areKnown = Object.keys(priorities as object).every(isKnown)
  assertOption('priorities', priorities, areKnown, 'of members only')
}

const PRIORITIES = `an object with a whole number from 0 to ${HIGHEST_PRIORITY} for each server`

/** Throws `ConfigError` for an invalid membership change. */
export function checkMembershipChange(plan: {
  readonly [K in keyof MembershipChange]?: unknown
}): void {
  const wanted = plan.wantedVoters ?? 1
  assertOption('wantedVoters', wanted, isVoterCount(wanted), 'a whole number, 1 or more')
  for (const name of ['voters', 'learners', 'witnesses', 'remove'] as const) {
    const ids = plan[name]
    const isList = ids === undefined || (Array.isArray(ids) && ids.every(isName))
    assertOption(name, ids, isList, 'an array of non-empty strings')
  }
  const { addresses = {}, priorities = {} } = plan
  checkAddresses({ addresses })
  assertOption('priorities', priorities, isMapOf(priorities, isPriority), PRIORITIES)
}

const isMapOf = (map: unknown, isValue: (value: unknown) => boolean): boolean =>
  typeof map === 'object' && map !== null && Object.values(map).every(isValue)

function checkTimes({ heartbeat, electionTimeout, ...limits }: UncheckedOptions): void {
  const isHeartbeat = isNumber(heartbeat) && heartbeat >= 1 && heartbeat <= 60_000
  assertOption('heartbeat', heartbeat, isHeartbeat, 'from 1 to 60,000 ms')
  const [min, max] = (Array.isArray(electionTimeout) ? electionTimeout : []) as unknown[]
  const isRange = isNumber(min) && isNumber(max) && max > min && max <= 600_000
  assertOption(
    'electionTimeout',
    electionTimeout,
    isRange && isNumber(heartbeat) && min >= 2 * heartbeat,
    `[min, max] in ms, min at least twice the heartbeat (${String(heartbeat)}), max more than min`,
  )
  for (const name of ['proposeTimeout', 'queryTimeout'] as const) {
    const limit = limits[name]
    const isLimit = isNumber(limit) && limit > 0 && (limit <= MAX_TIMER_MS || limit === Infinity)
    assertOption(name, limit, isLimit, `more than 0 and at most ${MAX_TIMER_MS} ms, or Infinity`)
  }
}

function checkAdaptiveTimeouts({
  adaptiveTimeouts,
  tuned,
  electionTimeout,
  heartbeat,
}: UncheckedOptions): void {
  const [shortest] = electionTimeout as readonly [number, number]
  const least = (adaptiveTimeouts as { readonly atLeast?: unknown } | null | undefined)?.atLeast
  const isBounded = isNumber(least) && least >= 2 * Number(heartbeat) && least <= shortest
  const range = `from ${2 * Number(heartbeat)} (twice the heartbeat) to ${shortest} ms`
  assertOption(
    tuned === undefined ? 'adaptiveTimeouts' : 'tuned',
    adaptiveTimeouts,
    adaptiveTimeouts === false || isBounded,
    `false, or { atLeast } ${range}`,
  )
}

/** A leader must not give up its disk sooner than followers give up their leader. */
function checkStall({ diskStall, electionTimeout }: UncheckedOptions): void {
  const [, longest] = electionTimeout as readonly [number, number]
  const isBounded = isNumber(diskStall) && diskStall <= LONGEST_STALL && diskStall >= longest
  const expected = `from the longest election timeout (${longest}) to ${LONGEST_STALL} ms, or Infinity`
  assertOption('diskStall', diskStall, isBounded || diskStall === Infinity, expected)
}

function checkSizes(options: UncheckedOptions): void {
  for (const [name, [min, max]] of Object.entries(ranges)) {
    const value = options[name as keyof typeof ranges]
    const isSize = isNumber(value) && Number.isSafeInteger(value) && value >= min && value <= max
    assertOption(name, value, isSize, `a whole number from ${min} to ${max}`)
  }
  const { maxCommandBytes, maxAppendBytes } = options as Record<keyof typeof ranges, number>
  const fits = maxCommandBytes <= maxAppendBytes
  assertOption(
    'maxCommandBytes',
    maxCommandBytes,
    fits,
    `at most maxAppendBytes, ${maxAppendBytes}`,
  )
}

function assertOption(option: string, value: unknown, holds: boolean, expected: string): void {
  if (!holds) throw new ConfigError(option, value, expected)
}

const isName = (value: unknown): value is string => typeof value === 'string' && value.length > 0

const isNumber = (value: unknown): value is number =>
  typeof value === 'number' && !Number.isNaN(value)

const has = (value: unknown, method: string): boolean =>
  typeof (value as Record<string, unknown> | null | undefined)?.[method] === 'function'
