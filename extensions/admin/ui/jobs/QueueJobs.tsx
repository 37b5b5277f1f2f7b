import { useState } from 'preact/hooks'
import type { JobInfo, JobState, QueueInfo } from 'rxraft/coordination'
import {
  AGE_COLUMN,
  extraJobColumns,
  JOB_COLUMNS,
  JOB_STATES,
  type JobList,
} from '../../coordination/columns.ts'
import { capitalize, formatCount } from '../../overview/view/format.ts'
import { Question } from '../acts/Question.tsx'
import { post, requestJson } from '../acts/requests.ts'
import type { Connection, PageProps } from '../types.ts'
import { cellsOf, Table } from './Table.tsx'
import { usePolled } from './usePolled.ts'

interface Asked {
  readonly verb: 'retry' | 'remove'
  readonly job: JobInfo
}

/** The jobs of a queue in one state: at first the failed ones, or else the running ones. */
export function QueueJobs({
  queue: { name: queue, failed },
  connection,
  visitor,
  view,
}: PageProps & { readonly queue: QueueInfo }) {
  const [state, setState] = useState<JobState>(failed > 0 ? 'failed' : 'running')
  const [asked, ask] = useState<Asked | undefined>(undefined)
  const { value } = usePolled<JobList>(connection, '/jobs', { queue, state })
  const columns = [...JOB_COLUMNS, AGE_COLUMN, ...extraJobColumns(value?.jobs ?? [])]
  const button = (verb: Asked['verb'], job: JobInfo) =>
    visitor.role !== 'read' && (
      <button class="button" onClick={() => ask({ verb, job })}>
        {capitalize(verb)}
      </button>
    )
  return (
    <tr class="card">
      <td>
        <div class="buttons">
          {JOB_STATES.map((it) => (
            <button class="tab" aria-pressed={it === state} onClick={() => setState(it)}>
              {capitalize(it)}
            </button>
          ))}
          {visitor.role !== 'read' && state === 'failed' && failed > 0 && (
            <RetryAll {...{ queue, failed, connection }} />
          )}
        </div>
        <Table class="job-rows" columns={columns}>
          {value?.jobs.map((job) => (
            <tr key={job.id}>
              {cellsOf(columns, job, view.at)}
              <td class="buttons">
                {job.state === 'failed' && button('retry', job)}
                {button('remove', job)}
              </td>
            </tr>
          ))}
        </Table>
        <small>
          {value?.more
            ? 'There are more: see rxraft jobs list.'
            : value?.jobs.length === 0 && `No ${state} jobs.`}
        </small>
        {asked && (
          <JobQuestion {...{ ...asked, queue, connection }} onClose={() => ask(undefined)} />
        )}
      </td>
    </tr>
  )
}

function RetryAll({
  queue,
  failed,
  connection,
}: {
  readonly queue: string
  readonly failed: number
  readonly connection: Connection
}) {
  const [isAsked, ask] = useState(false)
  return (
    <>
      <button class="button" onClick={() => ask(true)}>
        Retry all
      </button>
      {isAsked && (
        <Question
          headline="Retry all failed jobs?"
          command={['jobs', 'retry-all', queue]}
          cost={[
            { strong: `Workers run ${formatCount(failed)} again.` },
            ' What earlier attempts did is not undone.',
          ]}
          yes="Retry all failed jobs"
          no="Not now"
          act={() => post(connection, `/jobs/retry-all?${new URLSearchParams({ queue })}`, {})}
          onClose={() => ask(false)}
        />
      )}
    </>
  )
}

function JobQuestion({
  verb,
  job,
  queue,
  connection,
  onClose,
}: Asked & {
  readonly queue: string
  readonly connection: Connection
  readonly onClose: () => void
}) {
  const id = String(job.id)
  const params = new URLSearchParams({ queue, id })
  const yes = `${capitalize(verb)} job ${id}`
  const shared = { headline: `${yes}?`, command: ['jobs', verb, queue, id], yes, onClose }
  return verb === 'retry' ? (
    <Question
      {...shared}
      cost={[{ strong: 'A worker runs it again.' }, ' What earlier attempts did is not undone.']}
      no="Not now"
      act={() => post(connection, `/jobs/retry?${params}`, {})}
    />
  ) : (
    <Question
      {...shared}
      cost={[
        { strong: 'Its value is lost.' },
        ' If a worker runs it, the worker is asked to stop.',
      ]}
      no={`Keep job ${id}`}
      isDangerous
      act={() => requestJson(connection, `/jobs?${params}`, { method: 'DELETE' })}
    />
  )
}
