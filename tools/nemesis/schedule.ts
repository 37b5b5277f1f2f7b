import { seeded } from '../../extensions/testing/seeded.ts'
import type { Kind } from './kinds.ts'

/** A scheduled fault. Its victims depend on who leads when it starts. */
export interface FaultEvent {
  /** Milliseconds after the start of the run. */
  readonly at: number
  /** Milliseconds. */
  readonly duration: number
  readonly kind: Kind
  /** Number of victims. */
  readonly count: number
  /** Whether the current leader is the first victim. */
  readonly atLeader: boolean
  /** Random order in which servers become victims, by their positions. Some positions may be empty. */
  readonly order: readonly number[]
  /** From 0 to 1, excluding 1: intensity or variant, depending on the kind. */
  readonly strength: number
}

interface Limits {
  /** Shortest and longest duration, in ms. */
  readonly duration: readonly [min: number, max: number]
  /** Maximum number of victims. */
  most(nodes: number): number
}

const one = (): number => 1
const minority = (nodes: number): number => Math.floor((nodes - 1) / 2)
const all = (nodes: number): number => nodes

const limits: Readonly<Record<Kind, Limits>> = {
  kill: { duration: [300, 4_000], most: all },
  pause: { duration: [500, 5_000], most: all },
  cut: { duration: [1_500, 8_000], most: minority },
  oneWayCut: { duration: [1_500, 6_000], most: minority },
  loss: { duration: [3_000, 8_000], most: all },
  clockJump: { duration: [3_000, 7_000], most: all },
  fullDisk: { duration: [5_000, 10_000], most: all },
  failingFsync: { duration: [1_000, 4_000], most: minority },
  join: { duration: [8_000, 14_000], most: one },
  learner: { duration: [8_000, 16_000], most: one },
  remove: { duration: [4_000, 9_000], most: minority },
  replace: { duration: [10_000, 18_000], most: one },
  rejoin: { duration: [10_000, 18_000], most: one },
  transfer: { duration: [500, 3_000], most: all },
  snapshot: { duration: [500, 1_500], most: all },
}

/** Time between the starts of two faults: short enough that faults overlap. */
const INTERVAL_MS: readonly [min: number, max: number] = [1_000, 4_000]

/** Number of sites: some are free, for servers that join. */
export const placesOf = (nodes: number): number => nodes + 3

/** No faults before the servers have elected a leader. */
const START_MS = 2_000

/** Schedules faults for `nodes` servers within `duration` ms. The same seed gives the same schedule. */
export function schedule(
  seed: number,
  nodes: number,
  duration: number,
  kinds: readonly Kind[],
): readonly FaultEvent[] {
  const random = seeded(seed)
  const events: FaultEvent[] = []
  const over = new Map<Kind, number>()
  let bag: Kind[] = []
  for (let at = START_MS; at < duration && kinds.length > 0; at += between(random, INTERVAL_MS)) {
    if (bag.length === 0) bag = shuffled(random, kinds)
    const kind = bag.pop()!
    // Faults of one kind do not overlap, so that their effects can be told apart.
    const event = draw(random, nodes, Math.max(at, over.get(kind) ?? 0), kind)
    const end = event.at + event.duration
    if (end > duration) continue
    over.set(kind, end)
    events.push(event)
  }
  return events.sort((a, b) => a.at - b.at)
}

function draw(random: () => number, nodes: number, at: number, kind: Kind): FaultEvent {
  const { duration, most } = limits[kind]
  return {
    at: Math.round(at),
    duration: Math.round(between(random, duration)),
    kind,
    count: countOf(random, most(nodes)),
    atLeader: random() < 0.5,
    order: shuffled(random, [...Array(placesOf(nodes)).keys()]),
    strength: random(),
  }
}

/** Mostly one server: a cluster that is always down shows nothing. Otherwise any number, or the maximum. */
function countOf(random: () => number, most: number): number {
  const chance = random()
  if (chance < 0.7) return 1
  return chance < 0.85 ? 1 + Math.floor(random() * most) : most
}

const between = (random: () => number, [min, max]: readonly [number, number]): number =>
  min + random() * (max - min)

function shuffled<T>(random: () => number, items: readonly T[]): T[] {
  const all = [...items]
  for (let i = all.length - 1; i > 0; i--) {
    const j = Math.floor(random() * (i + 1))
    ;[all[i], all[j]] = [all[j]!, all[i]!]
  }
  return all
}
