// What the corrections of programs with jobs need.
import type { Change } from '../compare.ts'
import type { Line, Program, Step, Trace } from '../program.ts'

type Excuse = Change['excuse']

/** Accepts that such lines of the old release are gone, and no further one. */
export const noLonger =
  (isWrong: (line: Line) => boolean): Excuse =>
  (old, next) => [
    old.filter((line) => !isWrong(line) || next.some((it) => isWrong(it) && isSameItem(it, line))),
    next,
  ]

const isSameItem = (a: Line, b: Line): boolean => a.step === b.step && a.item === b.item

/** Accepts another outcome of these notes, and what follows from it for the notes that a query shows. */
export const withoutNotes =
  (isAccepted: (old: Line, next: Line, program: Program) => boolean): Excuse =>
  (old, next, program) => {
    const outcomes = (trace: Trace) =>
      trace.filter(({ step, event }) => step?.do === 'note' && event !== 'is slow')
    const accepted = outcomes(old).filter((line) =>
      outcomes(next).some((it) => isSameItem(it, line) && isAccepted(line, it, program)),
    )
    // The operator has one item for all its notes.
    const texts = accepted.map(({ step, item }) =>
      step?.do === 'note' && step.via === 'operator' ? ` ${step.at}/` : ` ${step!.at}/${item}`,
    )
    const isKept = (note: string) => !texts.some((text) => note.includes(text))
    const without = (trace: Trace): Trace =>
      trace
        .filter((line) => !accepted.some((it) => isSameItem(it, line)))
        .map((line) =>
          line.step?.do === 'look' && typeof line.value === 'string'
            ? { ...line, value: line.value.split(',').filter(isKept).join() }
            : line,
        )
    return [without(old), without(next)]
  }

/** The error of the operator has the outcome of its whole stream, which is in doubt once it has several values. */
export const hasNoEffect = ({ step, event, value }: Line): boolean =>
  event === 'fails' &&
  ((value as { outcome?: string }).outcome === 'none' ||
    (step?.do === 'note' && step.via === 'operator'))

export const isForbidden = (step: Step): boolean =>
  step.do === 'note' && step.texts.includes('forbidden')

/** Whether a login since the last `reconnect()` before this step is not proven to keep its user. */
export function mayChangeUser(made: Step, { steps, proof }: Program): boolean {
  let [user, mayChange] = ['ann', false]
  for (const step of steps.filter(({ at }) => at <= made.at)) {
    if (step.do === 'reconnect') mayChange = false
    if (step.do !== 'login') continue
    mayChange ||= step.user !== user || !proof?.endsWith('JWT')
    user = step.user
  }
  return mayChange
}

const isStart = ({ event }: Line): boolean => event === 'starts'

const isSameLine = (a: Line, b: Line): boolean => isSameItem(a, b) && a.value === b.value

/** If only the old worker of the page has lost its connection for good, accepts that and the attempts that it cost. */
export const workerGoesOn: Excuse = (old, next) => {
  const isEnd = ({ step, value }: Line) =>
    step?.do === 'work' && step.on === 'page' && (value as { code: string }).code === 'failed'
  if (!old.some(isEnd) || next.some(isEnd)) return [old, next]
  const isRepeated = (line: Line) =>
    isStart(line) && line.value !== 'attempt 1' && !next.some((it) => isSameLine(it, line))
  // A worker that goes on can meet a later logout.
  const isOfWorker = ({ step }: Line) => step === old.find(isEnd)!.step
  return [old.filter((it) => !isEnd(it) && !isRepeated(it)), next.filter((it) => !isOfWorker(it))]
}

export const enqueuesBesideWorker = ({ time, steps }: Program): boolean =>
  time === 'marbles' &&
  steps.some(
    (added) =>
      added.do === 'addJobs' && steps.some((step) => step.do === 'work' && step.on === added.on),
  )

/** No round trip or backoff of a marble test takes so many frames. */
const STALL_FRAMES = 30

/** Compares the jobs only until the first attempt for which the old release stalls. */
export const jobsGoOn: Excuse = (old, next) => {
  const before = old.filter(isStart)
  const stalled = next
    .filter(isStart)
    .find(({ frame }, i) => (before[i]?.frame ?? Infinity) > frame + STALL_FRAMES)
  const isCompared = (line: Line) =>
    !(isStart(line) || line.item === 'job-failed') || line.frame < (stalled?.frame ?? Infinity)
  return [old.filter(isCompared), next.filter(isCompared)]
}

/** Accepts what a stream emits from the frame on in which the old one has failed with `NotLeader`. */
export const leadingGoesOn: Excuse = (old, next) => {
  const end = old.find(
    ({ step, event, value }) =>
      step?.do === 'lead' && event === 'fails' && (value as { code: string }).code === 'not-leader',
  )
  if (end === undefined) return [old, next]
  const isLater = ({ step, frame, event }: Line) =>
    step === end.step && frame > end.frame && event !== 'fails'
  return [old.filter((line) => line !== end), next.filter((line) => !isLater(line))]
}

export const isSweep = ({ step, item, event }: Line): boolean =>
  step?.do === 'expire' && item !== 'offer' && event === 'emits'
