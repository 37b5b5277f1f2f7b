// The entry of 'rxraft/coordination'. This folder uses the public package only, as any application.

export { checkCoordination } from './checkMachine.ts'
export { checkCommand, checkQuery } from './checks.ts'
export type { Job } from './client/attempt.ts'
export type { AbortOptions, Work } from './client/calls.ts'
export type { CoordinationClient } from './client/clientTarget.ts'
export type { Held, Holder, HoldOptions, Leadership, Lock, LockPromises } from './client/lock.ts'
export type { LimitOptions, LimitReceipt } from './client/limit.ts'
export type { AddOptions, JobName, Queue } from './client/queue.ts'
export type { Firing, RunOptions, Schedule, ScheduleOptions } from './client/schedule.ts'
export type { Shared } from './client/shared.ts'
export type { StoredSchedule, StoredSchedules } from './client/storedSchedules.ts'
export type { TimetableOptions } from './client/timetable.ts'
export type { JobTracer } from './client/tracer.ts'
export type { AttemptResult, WorkOptions } from './client/workTypes.ts'
export { coordinate, type CoordinateOptions, type Coordinator } from './coordinate.ts'
export { enqueue } from './enqueue.ts'
export {
  ClaimLost,
  JobFailed,
  JobNotFound,
  LockBusy,
  ResultNotStored,
  RetryLater,
} from './errors.ts'
export { deleteSchedule, removeJob, setSchedule } from './inCommand.ts'
export { coordination, type CoordinationState } from './machine/memory.ts'
export { sqliteCoordination } from './machine/sqlite.ts'
export type { DeleteScheduleOptions, StoredScheduleOptions } from './newSchedule.ts'
export { namesIn } from './protocol.ts'
export type {
  Command as CoordinationCommand,
  Query as CoordinationQuery,
  QueryResult as CoordinationQueryResult,
  Result as CoordinationResult,
  DroppedFirings,
  Failure as JobFailure,
  JobInfo,
  JobOptions,
  JobState,
  LimitResult,
  LockInfo,
  OnceUntil,
  Overview,
  QueueEvent,
  QueueInfo,
  QueueTotals,
  Rate,
  ScheduleInfo,
  When,
} from './protocol.ts'
export type { CoordinationNode } from './server/node.ts'
export { serveCoordination, serverForThread, type CoordinationServer } from './server/serve.ts'
