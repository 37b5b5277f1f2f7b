import type { Meter } from './meter.ts'

/** Receives the end of one command. */
export interface CommandObserver {
  applied(): void
  failed(error: unknown): void
}

export type Submit = (command: Uint8Array, observer: CommandObserver) => void

/**
 * A closed loop with this many commands in flight, or an open loop at this rate, however slow the answers
 * are.
 */
export type Load = { readonly outstanding: number } | { readonly perSecond: number }

const COMMAND_BYTES = 64

/** Times one command in this many, so that reading the clock does not distort the result. */
export const sampling = (outstanding: number): number => Math.max(1, outstanding >> 4)

/** Creates `count` different commands of 64 bytes. */
export function commands(count: number): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => {
    const command = new Uint8Array(COMMAND_BYTES)
    new DataView(command.buffer).setUint32(0, i, true)
    return command.fill(i, 4)
  })
}

/** Submits commands until the meter stops. */
export function drive(submit: Submit, load: Load, meter: Meter): void {
  if ('outstanding' in load) closedLoop(submit, load.outstanding, meter)
  else openLoop(submit, load.perSecond, meter)
}

/** Interval of the open loop's timer: the commands of one interval leave together. */
const TICK_MS = 2

/**
 * Submits commands at an even rate. Latency counts from the moment when a command was due. So a stall shows
 * in every command that it delayed, not only in those that were in flight.
 */
function openLoop(submit: Submit, perSecond: number, meter: Meter): void {
  const perTick = Math.max(1, Math.round((perSecond * TICK_MS) / 1000))
  const interval = (1000 * perTick) / perSecond
  const [command] = commands(1)
  let due = performance.now()
  const tick = (): void => {
    if (!meter.isOn) return
    for (const now = performance.now(); due <= now; due += interval) {
      const began = due
      const observer: CommandObserver = {
        applied: () => {
          meter.sample(performance.now() - began)
          meter.count++
        },
        failed: fail,
      }
      for (let i = 0; i < perTick; i++) submit(command!, observer)
    }
    setTimeout(tick, Math.max(0, due - performance.now()))
  }
  tick()
}

/** Keeps `outstanding` commands in flight: each result submits the next command. */
function closedLoop(submit: Submit, outstanding: number, meter: Meter): void {
  const every = sampling(outstanding)
  const slots = commands(outstanding).map((command, i) =>
    i % every === 0 ? timed(command, submit, meter) : counted(command, submit, meter),
  )
  for (const begin of slots) begin()
}

function counted(command: Uint8Array, submit: Submit, meter: Meter): () => void {
  const observer: CommandObserver = {
    applied: () => {
      meter.count++
      if (meter.isOn) submit(command, observer)
    },
    failed: fail,
  }
  return () => submit(command, observer)
}

function timed(command: Uint8Array, submit: Submit, meter: Meter): () => void {
  let began = 0
  const observer: CommandObserver = {
    applied: () => {
      const now = performance.now()
      meter.sample(now - began)
      meter.count++
      began = now
      if (meter.isOn) submit(command, observer)
    },
    failed: fail,
  }
  return () => {
    began = performance.now()
    submit(command, observer)
  }
}

export function fail(error: unknown): void {
  throw error
}
