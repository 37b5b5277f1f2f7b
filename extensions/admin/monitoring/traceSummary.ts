import type { Envelope, Event, Notice, Trace } from 'rxraft'
import { safeMessage } from './logLine.ts'

/** Describes a step or a notice by names and numbers. Commands, results and snapshots stay out. */
export function traceSummary(trace: Trace): object {
  if (trace.type === 'notice') return { ...noticeSummary(trace), message: safeMessage(trace) }
  const { at, state, events, send, save, answers } = trace.step
  const { role, term, log, commitIndex, appliedIndex } = state
  return {
    type: 'step',
    at,
    role: role.type,
    term,
    lastIndex: log.lastIndex,
    commitIndex,
    appliedIndex,
    events: events.map(eventSummary),
    ...(send.length > 0 && { send: send.map(messageSummary) }),
    ...(save && { save: { ...scalarsOf(save), batches: save.batches.map(scalarsOf) } }),
    ...(answers.length > 0 && { answers: answers.map(scalarsOf) }),
  }
}

/** Leaves out the cause, which is a text if `apply` throws one. */
const noticeSummary = ({ type, source, code, level, peer }: Notice): object => ({
  type,
  source,
  code,
  level,
  peer,
})

const eventSummary = (event: Event): object => ({
  ...(event.type === 'notice' ? { ...noticeSummary(event), at: event.at } : scalarsOf(event)),
  ...(event.type === 'received' && { message: messageSummary(event.envelope) }),
})

const messageSummary = ({ from, to, message }: Envelope): object => ({
  from,
  to,
  ...scalarsOf(message),
  ...(message.type === 'append' && { batches: message.batches.map(scalarsOf) }),
})

/** The data of users is always in bytes or in lists. */
const scalarsOf = (value: object): object =>
  Object.fromEntries(Object.entries(value).filter(([, field]) => typeof field !== 'object'))
