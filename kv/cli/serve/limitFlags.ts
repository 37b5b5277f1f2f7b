import { Option } from 'commander'
import type { ServeOptions } from '../../serveOptions.ts'
import { parseWith } from '../../../cli/optionParsers.ts'
import { LIBRARY_DEFAULTS } from './libraryDefaults.ts'

export type LimitFlags = Pick<ServeOptions, 'maxMemory' | 'maxDisk' | 'keepSegments'>

/** Options of `serve` that say how much a server keeps. */
export const limitOptions = (): Option[] => [
  new Option(
    '--max-memory <size>',
    "refuse puts from this much memory on, such as 2GB; default: 90 % of the host's or container's",
  ).argParser(parseWith(parseLimit)),
  new Option(
    '--max-disk <size>',
    'refuse puts once log and snapshot have this size, such as 10GB',
  ).argParser(parseWith(parseLimit)),
  new Option(
    '--keep-segments <n>',
    `number of old log files to keep for 'rxraft log'; default: ${LIBRARY_DEFAULTS.keepSegments}`,
  ).argParser(parseWith(parseCount)),
]

export function toLimitOptions(
  { maxMemory, maxDisk, keepSegments, segment = 0 }: LimitFlags & { readonly segment?: number },
  fail: (message: string) => never,
): LimitFlags {
  if (maxDisk !== undefined && maxDisk < 4 * segment) {
    fail(`option '--max-disk' is ${maxDisk} bytes: expected at least four times '--segment'`)
  }
  return {
    ...(maxMemory !== undefined && { maxMemory }),
    ...(maxDisk !== undefined && { maxDisk }),
    ...(keepSegments !== undefined && { keepSegments }),
  }
}

/** Below this, one log file and a few large values could fill a server that has no keys. */
const MIN_LIMIT = '64MB'

function parseLimit(text: string): number {
  const bytes = parseSize(text)
  if (bytes >= parseSize(MIN_LIMIT)) return bytes
  throw new Error(`"${text}" is ${bytes} bytes: expected at least ${MIN_LIMIT}`)
}

/** Reads units as Kubernetes does: `1G` and `1GB` are 10⁹ bytes, `1Gi` and `1GiB` are 2³⁰. */
function parseSize(text: string): number {
  const [, count, unit = ' ', binary] =
    /^(\d{1,15}(?:\.\d+)?)\s*(?:([kmgt])(i)?)?b?$/.exec(text.trim().toLowerCase()) ?? []
  if (count === undefined) throw new Error(`"${text}" should be a size, such as 500MB or 2GiB`)
  return Math.round(Number(count) * (binary ? 1024 : 1000) ** ' kmgt'.indexOf(unit))
}

function parseCount(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new Error(`"${text}" should be a whole number, at least 0`)
}
