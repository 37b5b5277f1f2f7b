import { combine, defineMachine } from 'rxraft'
import { coordination, deleteSchedule, setSchedule } from 'rxraft/coordination'
import { Table } from 'rxraft/table'
import { z } from 'zod'

const id = z.object({ user: z.string().regex(/^[^/]+$/), name: z.string().min(1).max(50) })
const monitor = id.extend({ url: z.url().max(500), seconds: z.int().min(1).max(86_400) })
export type Monitor = z.infer<typeof monitor>
type Check = { due: Date; status: string }
const NO_RETRY = { attempts: 1, maxLosses: 1 }

const monitors = defineMachine({
  initial: Table.empty<string, Monitor & Partial<Check>>({ indexes: ['user'] }),
  commands: {
    // One command changes the row and its schedule, so no crash can come between the two.
    save: {
      schema: monitor,
      apply(rows, { user, name, url, seconds }, context) {
        const [key, row] = [`${user}/${name}`, { user, name, url, seconds }]
        const isFull = [...rows.by('user', user)].length >= 20
        if (isFull && !rows.has(key)) return [rows, 'you can have at most 20 monitors']
        setSchedule(context, 'checks', key, { every: seconds * 1000 }, row, NO_RETRY)
        return [rows.with(key, row), undefined]
      },
    },
    delete: {
      schema: id,
      apply(rows, { user, name }, context) {
        deleteSchedule(context, 'checks', `${user}/${name}`, { removeJobs: true })
        return [rows.without(`${user}/${name}`), undefined]
      },
    },
    record(rows, { user, name, url, due, status }: Monitor & Check) {
      const row = rows.get(`${user}/${name}`)
      // The user may have changed or deleted the monitor during the check.
      if (row?.url !== url || (row.due && row.due >= due)) return [rows, undefined]
      return [rows.with(`${user}/${name}`, { ...row, due, status }), undefined]
    },
  },
  queries: { list: (rows, { user }: { user: string }) => [...rows.by('user', user)] },
})

export const machine = combine({ monitors, ...coordination }, { main: 'monitors' })
