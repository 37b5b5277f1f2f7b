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
  const { getBuiltinModule, versions, env, execArgv = [], constrainedMemory } = runtime() ?? {}
  // The heap of Bun has no limit, and its figure grows with the heap.
  if (getBuiltinModule === undefined || versions?.['bun']) return Infinity
  const atStart = optionsAtStart(execArgv.join(' '))
  return oldSpace({
    whole: wholeHeap(),
    flags: [atStart, ...execArgv].join(' '),
    doubtful: atStart === undefined ? env?.['NODE_OPTIONS'] : undefined,
    ofThread: getBuiltinModule('node:worker_threads').resourceLimits,
    memory: Math.min(getBuiltinModule('node:os').totalmem(), constrainedMemory?.() || Infinity),
    major: parseInt(versions?.node ?? ''),
  })
}

interface HeapFacts {
  readonly whole: number
  readonly flags: string
  /** Flags that the program may have set after its start, as dotenv does. They count if they explain `whole`. */
  readonly doubtful?: string | undefined
  readonly ofThread: { readonly maxOldGenerationSizeMb?: number | undefined } | undefined
  /** What Node.js takes for the memory of its host. */
  readonly memory: number
  readonly major: number
}

/** V8 does not tell the limit of its old space, so this repeats how Node.js sets it. */
export function oldSpace({
  whole,
  flags,
  doubtful = '',
  ofThread,
  memory,
  major,
}: HeapFacts): number {
  // Young objects get three spaces. By default each is a share of the old space, up to a largest size.
  const [share, largest] = major < 23 ? [128, 16 * MIB] : [32, 64 * MIB]
  const all = spacesIn(`${doubtful} ${flags}`, memory)
  // V8 rounds a young space up to a power of two.
  const young = 3 * (2 ** Math.ceil(Math.log2(all.semiSpace)) || largest)
  const fits = all.old ? all.old < whole && whole <= all.old + young : young < whole
  const { old, semiSpace } = fits ? all : spacesIn(flags, memory)
  const given = old || Number(ofThread?.maxOldGenerationSizeMb) * MIB
  const usual = Math.min(whole / (share + 3), largest)
  return Math.floor(given < whole ? given : whole - 3 * (semiSpace || usual))
}

/** `NaN` where no flag says it. */
interface Spaces {
  readonly old: number
  readonly semiSpace: number
}

function spacesIn(flags: string, memory: number): Spaces {
  const flag = (name: string): number => {
    const pattern = new RegExp(`-${name.replaceAll('-', '[-_]')}[= ]"?([\\d.]+)`, 'g')
    return Number([...flags.matchAll(pattern)].at(-1)?.[1])
  }
  return {
    old: (flag('max-old-space-size-percentage') / 100) * memory || flag('max-old-space-size') * MIB,
    semiSpace: flag('max-semi-space-size') * MIB,
  }
}

/** The bytes that lasting objects can take in this thread. The rest of the process needs half of a container. */
export const heapBytes = (): number => Math.min(heapLimit(), containerBytes() / 2)

/** One part in this many of the memory goes to a slab. A node holds two for its proposals, and two for each peer that has led. */
export const SLAB_SHARE = 64

/** The usual size, or one part in `share` of the memory if that is less. With buffers, that is about 1.5 times the heap. */
export const withinMemory = (usual: number, share: number): number =>
  Math.min(usual, Math.floor(Math.min(containerBytes(), 1.5 * wholeHeap()) / share))
