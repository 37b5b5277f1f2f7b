// The limits of this process's memory. Each is `Infinity` in a browser.
import { cgroupLimit } from './cgroups.ts'

const MIB = 2 ** 20

const runtime = (): Partial<NodeJS.Process> | undefined => globalThis.process

let ofCgroups: number | undefined

/** The limit of the container, in bytes. */
export const containerBytes = (): number =>
  Math.min(runtime()?.constrainedMemory?.() || Infinity, (ofCgroups ??= cgroupLimit(readOrSkip)))

function readOrSkip(path: string): string {
  try {
    return process.getBuiltinModule('node:fs').readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

/** V8's figure, which includes the space for young objects. */
const wholeHeap = (): number =>
  runtime()?.getBuiltinModule?.('node:v8').getHeapStatistics().heap_size_limit || Infinity

/** The bytes of lasting objects at which V8 ends this thread. */
export function heapLimit(): number {
  const { getBuiltinModule, versions, env, execArgv = [], constrainedMemory } = runtime() ?? {}
  // The heap of Bun has no limit, and its figure grows with the heap.
  if (getBuiltinModule === undefined || versions?.['bun']) return Infinity
  return oldSpace({
    whole: wholeHeap(),
    flags: [env?.['NODE_OPTIONS'], ...execArgv].join(' '),
    ofThread: getBuiltinModule('node:worker_threads').resourceLimits,
    memory: Math.min(getBuiltinModule('node:os').totalmem(), constrainedMemory?.() || Infinity),
    major: parseInt(versions?.node ?? ''),
  })
}

interface HeapFacts {
  readonly whole: number
  readonly flags: string
  readonly ofThread: { readonly maxOldGenerationSizeMb?: number | undefined } | undefined
  /** What Node.js takes for the memory of its host. */
  readonly memory: number
  readonly major: number
}

/** V8 does not tell the limit of its old space, so this repeats how Node.js sets it. */
export function oldSpace({ whole, flags, ofThread, memory, major }: HeapFacts): number {
  const flag = (name: string): number => {
    const pattern = new RegExp(`-${name.replaceAll('-', '[-_]')}[= ]"?([\\d.]+)`, 'g')
    return Number([...flags.matchAll(pattern)].at(-1)?.[1])
  }
  const given =
    (flag('max-old-space-size-percentage') / 100) * memory ||
    flag('max-old-space-size') * MIB ||
    Number(ofThread?.maxOldGenerationSizeMb) * MIB
  // Young objects get three spaces. By default each is a share of the old space, up to a largest size.
  const [share, largest] = major < 23 ? [128, 16 * MIB] : [32, 64 * MIB]
  const semiSpace = flag('max-semi-space-size') * MIB || Math.min(whole / (share + 3), largest)
  return Math.floor(given < whole ? given : whole - 3 * semiSpace)
}

/** The bytes that lasting objects can take in this thread. The rest of the process needs half of a container. */
export const heapBytes = (): number => Math.min(heapLimit(), containerBytes() / 2)

/** One part in this many of the memory goes to a slab. A node holds two for its proposals, and two for each peer that has led. */
export const SLAB_SHARE = 64

/** The usual size, or one part in `share` of the memory if that is less. With buffers, that is about 1.5 times the heap. */
export const withinMemory = (usual: number, share: number): number =>
  Math.min(usual, Math.floor(Math.min(containerBytes(), 1.5 * wholeHeap()) / share))
