import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { RaftError } from 'rxraft'
import { recordingOf, type CallCell, type CrashCell, type OfChapter, type Place } from './cells.ts'
import { CHAPTERS, type Chapter, type Step } from './chapters.ts'
import { DAMAGES, FILES } from './damages.ts'
import { FAULTS, WatchedDisk, type Fault } from './disk.ts'
import { Experiment, textOf } from './experiment.ts'
import { DiskModel, writeImage } from './image.ts'
import { keysOf, marksOf, readJournal, type Keys } from './journal.ts'
import { Life } from './life.ts'
import type { Outcome } from './outcome.ts'

/** A writer that ends stays below this. A loop exceeds it even on a busy machine. */
const MAX_STALLED_WRITES = 5

/** SQLite waits as for a full disk, and each line of these two files replaces the last. */
const MAY_REPEAT = / sqlite-|\/(bookmark|log-end)$/

const earlierOf = ({ machine, chapter }: OfChapter, { root }: Place): string =>
  recordingOf(root, { machine, chapter: (CHAPTERS[chapter] as Chapter).after ?? 'none' })

function begin(task: OfChapter, place: Place, keys?: Keys) {
  const chapter: Chapter = CHAPTERS[task.chapter]
  const earlier = earlierOf(task, place)
  keys ??= keysOf(chapter.after === undefined ? [] : readJournal(`${earlier}/journal`))
  const experiment = new Experiment(task.machine, keys)
  return { chapter, experiment, life: new Life(experiment, chapter, place, earlier) }
}

/** Makes the disks that a chapter begins with. */
function prepareDisks(task: OfChapter, place: Place, folder: string): void {
  const { disks = {}, isDamaged }: Chapter = CHAPTERS[task.chapter]
  for (const disk of ['own', 'peer'] as const) {
    mkdirSync(`${folder}/${disk}`, { recursive: true })
    const from = `${earlierOf(task, place)}/after/${disks[disk]}`
    if (disks[disk]) cpSync(from, `${folder}/${disk}`, { recursive: true })
  }
  if (!isDamaged) return
  const path = `${folder}/own/data/${FILES['newest.log'].find(`${folder}/own/data`)}`
  DAMAGES.flip({ path, bytes: readFileSync(path), older: [] })
}

/** Lives through a chapter without a fault. Leaves its journal, its backup, and its disks `before` and `after`. */
export async function record(task: OfChapter, place: Place): Promise<Outcome> {
  const { home } = place
  const { chapter, experiment, life } = begin(task, place)
  for (const folder of [home, `${home}/before`]) prepareDisks(task, place, folder)
  const disk = (life.disk = new WatchedDisk(home))
  for (const type of ['sent', 'acknowledged'] as const)
    for (const name of experiment[type]) disk.mark({ type, name })
  experiment.onMark = (mark) => disk.mark(mark)
  const outcome = await experiment.run(async () => {
    for (const step of chapter.steps) {
      disk.mark({ type: 'step', name: step })
      await life[step]()
    }
    await experiment.closeFiles()
    disk.end()
  })
  const left = new DiskModel(home)
  writeImage(`${home}/after`, [...left.image('own', 'kill'), ...left.image('peer', 'kill')])
  if (life.saved) writeFileSync(`${home}/backup`, life.saved.bytes)
  return outcome
}

/** Starts on what a crash would have left at one line of a recording. */
export function crash(cell: CrashCell, place: Place): Promise<Outcome> {
  const recording = recordingOf(place.root, cell)
  const journal = readJournal(`${recording}/journal`).slice(0, cell.line)
  const model = new DiskModel(`${recording}/before`).replay(journal)
  writeImage(place.home, [...model.image('own', cell.crash), ...model.image('peer', 'kill')])
  const { experiment, life } = begin(cell, place, keysOf(journal))
  return experiment.run(() => life.recover(marksOf(journal, 'step').at(-1)))
}

/** Lives through a chapter in which a call fails, and then starts again. */
export function failCall(cell: CallCell, place: Place): Promise<Outcome> {
  const { chapter, experiment, life } = begin(cell, place)
  const fault: Fault = FAULTS[cell.fault]
  prepareDisks(cell, place, place.home)
  const disk = (life.disk = new WatchedDisk(place.home, cell))

  /** Resolves with the error of the step, or of the node if that has stopped. */
  async function attempt(step: Step): Promise<unknown> {
    const thrown = await life[step]().then(
      () => undefined,
      (error: unknown) => error,
    )
    if (thrown !== undefined && fault.lasts) await disk.shortageEnds()
    const error = life.failure ?? thrown
    if (error === undefined) return undefined
    if (disk.failedCalls().length === 0) throw error as Error
    experiment.expectCoded(error)
    if (error instanceof RaftError && !fault.cause.test(textOf(error)))
      experiment.violate('misnamed', `${step}: ${textOf(error)}`)
    return error
  }

  async function survives(step: Step): Promise<boolean> {
    if ((await attempt(step)) === undefined) return true
    const { own } = life
    if (own && !life.failure) {
      experiment.notes.add('refused a call')
      await life[step === 'start' ? 'write' : step]().catch((error: Error) => {
        if (!life.failure) throw error
      })
      if (!life.failure) return true
    }
    // After a failed sync, nobody knows what the disk has.
    if (own && fault.isShortage && !disk.failedCalls().some(({ name }) => name === 'sync'))
      experiment.violate('stops-in-shortage', `${step}: ${textOf(life.failure)}`)
    return false
  }

  const outcome = experiment.run(async () => {
    let broken: Step | undefined
    for (const step of chapter.steps) if (!broken && !(await survives(step))) broken = step
    if (cell.step === 'stop') await experiment.closeFiles()
    disk.end()
    if (disk.failedCalls().length === 0) return void (experiment.missed = 'the call did not come')
    const { length } = disk
      .failedCalls()
      .filter(({ site }) => site === cell.site && !MAY_REPEAT.test(site))
    if (cell.fault === 'NO_PROGRESS' && length > MAX_STALLED_WRITES)
      experiment.violate('spins', `${length} writes without progress`)
    experiment.notes.add(broken ? 'stopped' : 'ran on')
    await life.recover(broken)
    if (cell.step === 'backup') await life.checkBackup()
  })
  return outcome.finally(() => disk.end())
}
