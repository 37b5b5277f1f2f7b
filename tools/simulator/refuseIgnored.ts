import { checkNames } from './checkNames.ts'
import { ConfigError } from '../../lib/protocol/errors.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import { survivable, type ChaosOptions } from './faults/chaos.ts'
import type { FaultEvent, FaultKind } from './faults/faults.ts'

interface Given {
  readonly workload?: object
  readonly administration?: object
  readonly faults?: object
}

const OF_PRESETS = ['nodes', 'seed', 'duration', 'trace']

const ENDINGS: readonly FaultKind[] = [
  'heal',
  'release',
  'restart',
  'resume',
  'unstallDisk',
  'freeDisk',
  'makeRoom',
]

/** Throws `ConfigError` for whatever a run would ignore, and so pass without. */
export function refuseIgnored(
  simulation: Given,
  preset: string | undefined,
  ids: readonly NodeId[],
): void {
  const { workload, administration, faults = {} } = simulation
  checkNames('workload', workload)
  checkNames('administration', administration)
  for (const [name, value] of Object.entries(simulation)) {
    if (preset === undefined || [preset, ...OF_PRESETS].includes(name)) continue
    if (value !== undefined && value !== false)
      throw new ConfigError(name, value, `left out with \`${preset}\``)
  }
  if (typeof faults === 'function') return
  const types = [...survivable, 'wipeDisk']
  if (!Array.isArray(faults)) {
    checkNames('chaos', faults)
    for (const kind of (faults as Partial<ChaosOptions>).kinds ?? [])
      checkAmong('faults.kinds', kind, types)
    return
  }
  for (const [i, fault] of (faults as FaultEvent[]).entries()) {
    checkAmong(`faults[${i}].type`, fault.type, [...types, ...ENDINGS])
    if ('id' in fault) checkAmong(`faults[${i}].id`, fault.id, ids)
  }
}

function checkAmong(option: string, value: string, known: readonly string[]): void {
  if (!known.includes(value)) throw new ConfigError(option, value, `one of ${known.join(', ')}`)
}
