import type { SchedulerLike } from 'rxjs'
import type { ApplyContext, Clock, Machine, NodeOf } from 'rxraft'
import { temporaryPath } from '../../../adapters/machine/support.ts'
import { Clock as VirtualTime } from '../clock.ts'
import type { Library } from '../machine.ts'
import type { Program } from '../program.ts'

export interface Mail {
  readonly step: number
  readonly item: number
}

export type Command =
  | { readonly type: 'note'; readonly text: string; readonly user?: string }
  | { readonly type: 'order'; readonly mail: Mail; readonly options: object }
  | { readonly type: 'offer'; readonly rows: number; readonly until: number }
  | { readonly type: 'sweep' }

export interface Query {
  readonly type: 'notes'
  readonly user?: string
}

interface State {
  readonly notes: readonly (readonly [user: string, text: string])[]
  readonly deadlines: readonly number[]
}

export type Node = NodeOf<Machine<{ readonly app: State }, Command, unknown, Query, string>>

type Of<Type> = Extract<Command, { type: Type }>

function checked(text: string): string {
  if (text.startsWith('throws')) throw new Error('the command throws')
  return text
}

function inMemory({ defineMachine, jobs }: Library) {
  const initial: State = { notes: [], deadlines: [] }
  return defineMachine({
    initial,
    clock: true,
    commands: {
      note: (state: State, { user = 'staff', text }: Of<'note'>) => [
        { ...state, notes: [...state.notes, [user, checked(text)] as const] },
        user,
      ],
      order: (state: State, { mail, options }: Of<'order'>, context: ApplyContext) => [
        state,
        void jobs.enqueue(context, 'mails', mail, options),
      ],
      offer: (state: State, { rows, until }: Of<'offer'>) => [
        { ...state, deadlines: Array.from({ length: rows }, () => until) },
        rows,
      ],
      sweep: (state: State, _: Of<'sweep'>, { now }: Clock) => {
        const deadlines = state.deadlines.filter((until, i) => i > 0 || until > now)
        return [{ ...state, deadlines }, deadlines.length]
      },
    },
    queries: {
      notes: ({ notes }: State, { user = 'staff' }: Query) =>
        notes.flatMap(([owner, text]) => (owner === user ? [text] : [])).join(),
    },
  })
}

/** Has the notes and orders of the machine above, and no deadlines. */
const inSqlite = ({ sqlite, jobs }: Library) =>
  sqlite(temporaryPath(), {
    driver: 'libsql',
    migrations: ['create table notes (id integer primary key, user text, text text)'],
    apply(db, command: Of<'note' | 'order'>, context) {
      if (command.type === 'order')
        return void jobs.enqueue(context, 'mails', command.mail, command.options)
      const { user = 'staff', text } = command
      db.run('insert into notes (user, text) values (?, ?)', user, text)
      checked(text)
      return user
    },
    query: (db, { user = 'staff' }: Query) =>
      db
        .all('select text from notes where user = ? order by id', user)
        .map(({ text }) => text)
        .join(),
  })

export function machineOf(
  library: Library,
  { machine }: Program,
  scheduler: SchedulerLike,
): object {
  const app = machine === 'jobs in SQLite' ? inSqlite(library) : inMemory(library)
  const parts = { app: app as ReturnType<typeof inMemory>, ...library.jobs.coordination }
  const whole = library.combine(parts, { main: 'app' })
  return scheduler instanceof VirtualTime && machine === 'jobs in SQLite'
    ? inNoTime(whole, scheduler)
    : whole
}

/** A database has real files, whose speed must not reach the trace. */
function inNoTime(machine: object, clock: VirtualTime): object {
  for (const [name, method] of Object.entries(machine) as [string, unknown][]) {
    if (typeof method !== 'function') continue
    const apply = (_: unknown, self: unknown, given: unknown[]): unknown => {
      const result: unknown = method.apply(self, given)
      if (result instanceof Promise) clock.waitFor(result)
      return result
    }
    Reflect.set(machine, name, new Proxy(method, { apply }))
  }
  return machine
}
