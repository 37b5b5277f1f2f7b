import { useState } from 'preact/hooks'
import { storedScheduleColumns, type ScheduleList } from '../../coordination/columns.ts'
import { capitalize } from '../../overview/view/format.ts'
import { printable } from '../../printable.ts'
import { Field } from '../acts/Field.tsx'
import { Question } from '../acts/Question.tsx'
import { post, requestJson } from '../acts/requests.ts'
import type { Connection, PageProps } from '../types.ts'
import { cellsOf, Table } from './Table.tsx'
import { usePolled } from './usePolled.ts'

const PAGE_SIZE = 20

interface Asked {
  readonly verb: 'run' | 'delete'
  readonly name: string
}

/** The stored schedules of a queue, a page at a time. */
export function QueueSchedules({
  queue,
  connection,
  visitor,
  view,
}: PageProps & { readonly queue: string }) {
  // The name before this page, and those before the pages that led here.
  const [[after = '', ...earlier], turn] = useState<readonly string[]>([])
  const [asked, ask] = useState<Asked | undefined>(undefined)
  const params = { queue, after, limit: String(PAGE_SIZE) }
  const { value, failure } = usePolled<ScheduleList>(connection, '/schedules', params)
  const next = value?.more ? value.schedules.at(-1)!.name : after
  const columns = storedScheduleColumns(value?.schedules ?? [])
  const button = (verb: Asked['verb'], name: string) =>
    visitor.role !== 'read' && (
      <button class="button" onClick={() => ask({ verb, name })}>
        {capitalize(verb)}
      </button>
    )
  return (
    <tr class="card">
      <td>
        <div class="buttons pager">
          <Field label="Schedules after" value={after} onInput={(name) => turn([name])} />
          <button class="button" disabled={after === ''} onClick={() => turn(earlier)}>
            Back
          </button>
          <button
            class="button"
            disabled={next === after}
            onClick={() => turn([next, after, ...earlier])}
          >
            Next
          </button>
        </div>
        <Table class="schedule-rows" columns={columns}>
          {value?.schedules.map((schedule) => (
            <tr key={schedule.name}>
              {cellsOf(columns, schedule, view.at)}
              <td class="buttons">
                {button('run', schedule.name)}
                {button('delete', schedule.name)}
              </td>
            </tr>
          ))}
        </Table>
        <small>{failure ?? (value?.schedules.length === 0 && 'No more schedules.')}</small>
        {asked && (
          <ScheduleQuestion {...{ ...asked, queue, connection }} onClose={() => ask(undefined)} />
        )}
      </td>
    </tr>
  )
}

interface QuestionProps extends Asked {
  readonly queue: string
  readonly connection: Connection
  readonly onClose: () => void
}

function ScheduleQuestion({ verb, name, queue, connection, onClose }: QuestionProps) {
  const params = new URLSearchParams({ queue, name })
  const yes = `${capitalize(verb)} schedule`
  // A user's name must not become an option of the command that an operator pastes.
  const dashes = [queue, name].some((word) => word.startsWith('-')) ? ['--'] : []
  // A shell cuts a word at a zero byte, which would name another schedule.
  const words = [queue, name].map((word) => (word.includes('\0') ? printable(word) : word))
  const command = ['schedules', verb, ...dashes, ...words]
  const shared = { headline: `${yes} ${printable(name)}?`, command, yes, onClose }
  return verb === 'run' ? (
    <Question
      {...shared}
      cost={[
        { strong: 'It adds its job now,' },
        ' unless it skips overlaps and its last job is unfinished. Its next firing stays.',
      ]}
      no="Not now"
      act={() => post(connection, `/schedules/run?${params}`, {})}
    />
  ) : (
    <Question
      {...shared}
      cost={[{ strong: 'Its timing and value are lost.' }, ' The jobs that it has added stay.']}
      no="Keep schedule"
      isDangerous
      act={() => requestJson(connection, `/schedules?${params}`, { method: 'DELETE' })}
    />
  )
}
