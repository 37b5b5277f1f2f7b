// The limits of this process's memory. Each is `Infinity` in a browser.
import { cgroupLimit } from './cgroups.ts'
import { optionsOfProcess, ownOptions } from './startOptions.ts'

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

/** What a container charges for this process, and cannot take back as it can pages of files. 0 except on Linux. */
export const chargedBytes = (): number =>
  1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readOrSkip('/proc/self/status'))?.[1] ?? 0)

/** V8's figure, which includes the space for young objects. */
const wholeHeap = (): number =>
  runtime()?.getBuiltinModule?.('node:v8').getHeapStatistics().heap_size_limit || Infinity

let environment: string | undefined

/** `NODE_OPTIONS` as V8 has read it, where that is known: Linux keeps the environment with which a process began. */
function optionsAtStart(flags: string): string | undefined {
  environment ??= readOrSkip('/proc/self/environ')
  if (environment === '' || flags.includes('--env-file')) return undefined
  return /(?:^|\0)NODE_OPTIONS=([^\0]*)/.exec(environment)?.[1] ?? ''
}

/** The bytes of lasting objects at which V8 ends this thread. */
export function heapLimit(): number {
  const { getBuiltinModule, versions, constrainedMemory } = runtime() ?? {}
  // The heap of Bun has no limit, and its figure grows with the heap.
  if (getBuiltinModule === undefined || versions?.['bun']) return Infinity
  const whole = wholeHeap()
  const ofThread: ThreadLimits = getBuiltinModule('node:worker_threads').resourceLimits ?? {}
  const { maxOldGenerationSizeMb: old } = ofThread
  // Flags of the process override the limits of a thread, and V8's figure shows whether they have.
  if (old && whole === Math.floor(old * MIB) + 3 * semiSpaceOf(ofThread))
    return Math.floor(old * MIB)
  const { commandLine, variable } = old && !versions?.['deno'] ? optionsOfProcess() : ownOptions()
  const atStart = optionsAtStart(commandLine.join(' '))
  return oldSpace({
    whole,
    flags: [atStart, ...commandLine].join(' '),
    doubtful: atStart === undefined ? variable : undefined,
    ofThread,
    memory: Math.min(getBuiltinModule('node:os').totalmem(), constrainedMemory?.() || Infinity),
    major: parseInt(versions?.node ?? ''),
  })
}

/** Empty in the main thread. */
interface ThreadLimits {
  readonly maxOldGenerationSizeMb?: number | undefined
  readonly maxYoungGenerationSizeMb?: number | undefined
}

interface HeapFacts {
  readonly whole: number
  readonly flags: string
  /** Flags that the program may have set after its start, as dotenv does. They count if they explain `whole`. */
  readonly doubtful?: string | undefined
  readonly ofThread: ThreadLimits
  /** What Node.js takes for the memory of its host. */
  readonly memory: number
  readonly major: number
}

/** V8 rounds each of its three spaces for young objects up to a power of two. */
const rounded = (semiSpace: number): number => Math.max(MIB, 2 ** Math.ceil(Math.log2(semiSpace)))

const semiSpaceOf = (ofThread: ThreadLimits): number =>
  rounded((Number(ofThread.maxYoungGenerationSizeMb) * MIB) / 3)

/** Up to this old space, V8 gives young objects the least. */
const LOW_MEMORY = 256 * MIB

/** V8 tells only the sum of its old and young spaces, so this repeats how it divides them. */
export function oldSpace({
  whole,
  flags,
  doubtful = '',
  ofThread,
  memory,
  major,
}: HeapFacts): number {
  // By default each young space is a share of the old space, up to a largest size.
  const [share, largest] = major < 23 ? [128, 16 * MIB] : [32, 64 * MIB]
  const all = spacesIn(`${doubtful} ${flags}`, memory)
  const young = 3 * (all.semiSpace || semiSpaceOf(ofThread) || largest)
  const fits = all.old
    ? all.old < whole && (all.hasTotal || whole <= all.old + young)
    : young < whole
  const { old, semiSpace, hasTotal } = fits ? all : spacesIn(flags, memory)
  if (old < whole) return Math.floor(old)
  const usual =
    whole <= LOW_MEMORY + 3 * MIB ? MIB : Math.min(rounded(whole / (share + 3)), largest)
  return whole - 3 * (semiSpace || (!hasTotal && semiSpaceOf(ofThread)) || usual)
}

/** `NaN` where no flag says it. */
interface Spaces {
  readonly old: number
  readonly semiSpace: number
  /** With `--max-heap-size`, V8 ignores the limits of a thread. */
  readonly hasTotal: boolean
}

function spacesIn(flags: string, memory: number): Spaces {
  // V8 takes 0 for no flag.
  const flag = (name: string): number => {
    const pattern = new RegExp(`-${name.replaceAll('-', '[-_]')}[= ]"?([\\d.]+)`, 'g')
    return Number([...flags.matchAll(pattern)].at(-1)?.[1]) || NaN
  }
  const share = flag('max-old-space-size-percentage') / 100
  return {
    old: (Math.floor((share * memory) / MIB) || flag('max-old-space-size')) * MIB,
    semiSpace: rounded(flag('max-semi-space-size') * MIB),
    hasTotal: flag('max-heap-size') > 0,
  }
}

/** The bytes that lasting objects can take in this thread. The rest of the process needs half of a container. */
export const heapBytes = (): number => Math.min(heapLimit(), containerBytes() / 2)

/** One part in this many of the memory goes to a slab. A node holds two for its proposals, and two for each peer that has led. */
export const SLAB_SHARE = 64

/** The usual size, or one part in `share` of the memory if that is less. With buffers, that is about 1.5 times the heap. */
export const withinMemory = (usual: number, share: number): number =>
  Math.min(usual, Math.floor(Math.min(containerBytes(), 1.5 * wholeHeap()) / share))
