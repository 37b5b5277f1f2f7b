import { noop, pack, type Batch } from '../batch.ts'
import { decodeMembers, encodeMembers } from '../members.ts'
import { textIn } from './control.ts'
import { sealOfVersion, versionOfSeal } from '../additions/levels/levels.ts'
import type { Stamp } from './stamps.ts'
import type { Members, Position } from '../types.ts'

/**
 * An entry that names its cluster. It is the empty entry of a term, with a payload. So servers of earlier versions store and send it,
 * and ignore the payload.
 */
export interface Naming {
  /** 32 hex digits. */
  readonly identity: string
  /** The configuration in force, which this entry does not change. In entry 1, the initial members. */
  readonly members: Members
  /** In entry 1, the version with which the state machine begins. Left out for 0. */
  readonly version?: number | undefined
  /** In entry 1, time and chance for the first upgrades. It gives the cluster level 1 at least. */
  readonly stamp?: Stamp | undefined
  /** In entry 1, the level at which the cluster begins. */
  readonly seal?: number | undefined
}

/** Version 0.2 must read this entry and stop at it, so the stamp is the first digits of a version that no machine has. */
const STAMPED = /^3(\d{15})(\d{39})(\d+)$/

const digitsOf = ({ now, seed }: Stamp): string =>
  `3${String(now).padStart(15, '0')}${String(BigInt(`0x${seed}`)).padStart(39, '0')}`

function readStamp(digits: string): Pick<Naming, 'version' | 'stamp' | 'seal'> {
  const [, now, decimal, rest = digits] = STAMPED.exec(digits) ?? []
  if (decimal === undefined) return readSeal(rest)
  const seed = BigInt(decimal).toString(16).padStart(32, '0')
  return { ...readSeal(rest), stamp: { now: Number(now), seed } }
}

/** The seal stands before the machine's version in the same way, so that every release without its level stops. */
function readSeal(digits: string): Pick<Naming, 'version' | 'seal'> {
  const [, first, version] = /^0?(3\d{15})(\d*)$/.exec(digits) ?? []
  const seal = sealOfVersion(Number(first))
  if (seal === 0) return { version: Number(first ?? digits) }
  return version === '' ? { seal } : { seal, version: Number(version) }
}

const PATTERN = /^\{"identity":"([0-9a-f]{32})"(?:,"version":(\d+))?,"members":(.*)\}$/s

/** An entry that names a cluster and its members. */
export function namingEntry(
  { index, term }: Position,
  { identity, members, version = 0, stamp, seal }: Naming,
): Batch {
  const text = new TextDecoder().decode(encodeMembers(members))
  const sealed = seal === undefined ? version : `${versionOfSeal(seal)}${version || ''}`
  const digits = `${stamp ? `${digitsOf(stamp)}0` : ''}${sealed}`
  const upgrade = digits === '0' ? '' : `,"version":${digits}`
  const payload = new TextEncoder().encode(`{"identity":"${identity}"${upgrade},"members":${text}}`)
  return { ...noop(index, term), bytes: pack([payload]) }
}

/** Reads the identity and members from an entry. `undefined` if it has none, or is not valid. */
export function namingIn(batch: Batch): Naming | undefined {
  if (batch.kind !== 'noop' || batch.count !== 1) return undefined
  const [, identity, version, text] = PATTERN.exec(textIn(batch, 'naming')) ?? []
  if (identity === undefined || text === undefined) return undefined
  const members = decodeMembers(new TextEncoder().encode(text))
  if (members === undefined) return undefined
  return version === undefined
    ? { identity, members }
    : { identity, members, ...readStamp(version) }
}

/** Whether a release after "0.2 with replicas" wrote this entry 1. It puts a zero before the version, which that release reads past. */
export function hasPresentUpgrades(batch: Batch): boolean {
  const [, , digits = ''] = PATTERN.exec(textIn(batch, 'naming')) ?? []
  return /^0\d/.test(STAMPED.exec(digits)?.[3] ?? '')
}

/** The initial members, if these batches begin with an entry 1 that names them. */
export const initialMembersIn = ([first]: readonly Batch[]): Members | undefined =>
  first?.index === 1 ? namingIn(first)?.members : undefined

/** Formats an identity for people: its first 8 digits. */
export const showCluster = (identity: string | undefined): string =>
  identity === undefined ? 'a cluster without an identity' : `cluster ${identity.slice(0, 8)}…`
