import { randomInt } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statfsSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { atExit } from '../rig/atExit.ts'
import { freePort } from '../rig/ports.ts'
import {
  fileCells,
  historyOf,
  recordingOf,
  sharedCells,
  type Cell,
  type OfChapter,
  type Place,
} from './cells.ts'
import { CHAPTERS, type Chapter, type ChapterName } from './chapters.ts'
import { buildShim } from './disk.ts'
import { readJournal } from './journal.ts'
import { Lane } from './lane.ts'
import type { MachineName } from './machines.ts'
import type { Outcome } from './outcome.ts'
import type { Result } from './report.ts'
import {
  callCells,
  checkJournal,
  isOfChapter,
  problemsOfReach,
  crashCells,
  sitesOf,
  type Site,
} from './sites.ts'

const MACHINES: readonly MachineName[] = ['table', 'sqlite']

/** The other lanes pause while the processors are busy, because a starved cluster looks like one that hangs. */
const STEADY_LANES = availableParallelism() + 1

/** The fourth field begins with the number of threads that want to run, this one included. */
const isBusy = (): boolean =>
  parseInt(readFileSync('/proc/loadavg', 'utf8').split(' ')[3]!) > 2 * availableParallelism()

export interface Plan {
  readonly cells: readonly Cell[]
  /** The calls that the sweep does not find in a worker thread, although they belong there. */
  readonly problems: readonly string[]
}

/** Has the folders and the processes of one sweep. */
export class Sweep {
  readonly #root = mkdtempSync(`${hasRoom('/dev/shm') ? '/dev/shm' : tmpdir()}/rxraft-disks-`)
  // A file system in memory may forbid libraries.
  readonly #forShim = mkdtempSync(`${tmpdir()}/rxraft-disks-`)
  readonly #port = freePort()
  readonly #lanes: Lane[] = []
  readonly #cancel = atExit(() => void this.close())
  #places = randomInt(1 << 20)

  constructor(lanes: number) {
    const env = buildShim(this.#forShim)
    while (this.#lanes.length < lanes) this.#lanes.push(new Lane(env))
  }

  /** Records each chapter, to find its sites. */
  async discover(chapters = Object.keys(CHAPTERS) as ChapterName[]): Promise<Plan> {
    await this.#inLanes(MACHINES, (machine, lane) => this.#record(lane, machine, chapters))
    const cells: Cell[] = []
    const allSites: Site[] = []
    const seen = new Set<string>()
    for (const machine of MACHINES) {
      for (const chapter of chapters) {
        const of = { machine, chapter }
        const recording = recordingOf(this.#root, of)
        const journal = readJournal(`${recording}/journal`)
        checkJournal(recording, journal)
        const sites = sitesOf(journal).filter((site) => isOfChapter(of, site))
        const fresh = sites.filter(
          (site) => !seen.has(keyOf(of, site)) && seen.add(keyOf(of, site)),
        )
        allSites.push(...sites)
        cells.push(
          ...fresh.flatMap((site) => callCells(of, site)),
          ...crashCells(of, recording, journal, sites, fresh),
        )
      }
      cells.push(...fileCells(machine), ...sharedCells(machine))
    }
    return { cells, problems: problemsOfReach(allSites) }
  }

  /** Only the cells of `sameHost`, whose chapters do not have the calls that `problems` is about. */
  async discoverShared(): Promise<Plan> {
    const chapters = (Object.keys(CHAPTERS) as ChapterName[]).filter(
      (name) => 'sameHost' in CHAPTERS[name],
    )
    const { cells } = await this.discover(chapters)
    return { cells: cells.filter(({ kind }) => kind !== 'file'), problems: [] }
  }

  /** Runs each cell once. */
  async run(
    cells: readonly Cell[],
    onResult: (result: Result, log: string) => void,
  ): Promise<void> {
    const ofFiles = cells.filter((cell) => cell.kind === 'file')
    const histories = new Map(ofFiles.map((cell) => [historyOf(this.#root, cell), cell]))
    await this.#inLanes([...histories], async ([home, of], lane) => {
      if (!existsSync(home))
        expectSound(home, await lane.call('makeHistory', of, await this.#place(home)))
    })
    await this.#inLanes(cells, async (cell, lane) => {
      const [place, begun] = [await this.#place(), Date.now()]
      const { violations, notes, missed, log } = await lane.call('run', cell, place)
      rmSync(place.home, { recursive: true })
      onResult({ name: cell.name, ms: Date.now() - begun, violations, notes, missed }, log)
    })
  }

  /** Does all its work at once, because an exit waits for nothing. */
  async close(): Promise<void> {
    const closed = this.#lanes.map((lane) => lane.close())
    for (const folder of [this.#root, this.#forShim])
      rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
    await Promise.all(closed)
    this.#cancel()
  }

  async #inLanes<T>(tasks: readonly T[], work: (task: T, lane: Lane) => Promise<void>) {
    const queue = [...tasks]
    const drain = async (lane: Lane, index: number): Promise<void> => {
      try {
        while (queue.length > 0)
          if (index >= STEADY_LANES && isBusy()) await sleep(randomInt(500, 1_500))
          else await work(queue.shift()!, lane)
      } finally {
        queue.length = 0
      }
    }
    // After an error the other lanes finish their cells, which would otherwise count as crashes.
    const drained = this.#lanes.map(drain)
    await Promise.allSettled(drained)
    await Promise.all(drained)
  }

  async #record(lane: Lane, machine: MachineName, chapters: readonly ChapterName[]): Promise<void> {
    for (const chapter of chapters) {
      const home = recordingOf(this.#root, { machine, chapter })
      expectSound(home, await lane.call('record', { machine, chapter }, await this.#place(home)))
    }
  }

  /** Linux gives all of 127.0.0.0/8 to the loopback interface. */
  async #place(home = `${this.#root}/${this.#places}`): Promise<Place> {
    const n = this.#places++
    mkdirSync(home)
    const host = (i: number) => `127.${1 + (n >> 13)}.${(n >> 5) & 255}.${(n & 31) * 4 + i + 1}`
    const port = await this.#port
    return { root: this.#root, home, addresses: [0, 1, 2, 3].map((i) => `${host(i)}:${port}`) }
  }
}

/**
 * A site counts once for all that are alike. A start differs in each chapter, and snapshots and databases with each
 * machine.
 */
function keyOf({ machine, chapter }: OfChapter, { name, step, call }: Site): string {
  const { disks, isDamaged, sameHost }: Chapter = CHAPTERS[chapter]
  const isOfMachine = /snapshot-|\.db/.test(call.path)
  // With `sameHost`, the calls that choose a place count in each chapter, and repeated calls only in its folder.
  if (sameHost) {
    const isOfChoice = step === 'start' && (call.name === 'list' || call.name === 'read')
    const which = call.path.includes('rxraft-processes') && step === 'start' ? name : call.site
    return `sameHost ${isOfChoice ? chapter : ''} ${step === 'start'} ${which}`
  }
  const isInOwnOrder = step === 'start' && !call.site.includes(' sqlite-')
  const begins = isInOwnOrder ? [disks?.own, disks?.peer, isDamaged].join() : chapter === 'first'
  return `${isOfMachine ? machine : ''} ${isInOwnOrder || call.name === 'read' ? begins : ''} ${name}`
}

function expectSound(what: string, { violations, log }: Outcome & { log: string }): void {
  if (Object.keys(violations).length > 0)
    throw new Error(`${what} fails without a fault: ${JSON.stringify(violations)}\n${log}`)
}

function hasRoom(folder: string): boolean {
  if (!existsSync(folder)) return false
  const { bavail, bsize } = statfsSync(folder)
  return bavail * bsize > 1e9
}
