// The law: a decorated method runs, or the start says why it cannot. No machine gets a command that is not its own.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import {
  Controller,
  Inject,
  Injectable,
  Module,
  Scope,
  UseGuards,
  type MiddlewareConsumer,
  type ModuleMetadata,
  type Type,
} from '@nestjs/common'
import { combine } from 'rxraft'
import { coordination, sqliteCoordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { Consumer, RaftModule, Schedule, Worker, type RaftModuleOptions } from 'rxraft/nest'
import { expect, onTestFinished } from 'vitest'
import { newDirectory } from '../replica/support.ts'
import { compile, counter, moduleOf } from './apps.ts'

/** A worker thread cannot load the sources. */
const built = createRequire(import.meta.url)('rxraft/machine/sqlite') as { sqlite: typeof sqlite }

const COMMAND = { type: 'add' } as const
const MAIN = { main: 'app' } as const

/** Takes any command, and answers any query. */
const plain = { initial: 0, apply: (n: number) => [n + 1, n] as const, query: (n: number) => n }

const events = (directory: string) =>
  sqlite(join(directory, 'app.db'), {
    migrations: ['create table event (body text)'],
    apply: (db, event: unknown) =>
      db.run('insert into event values (?)', JSON.stringify(event)).changes,
  })

const inThread = (directory: string, name: string) =>
  built.sqlite(join(directory, name), new URL('threadMachines.js', import.meta.url))

const NO_JOBS = "the machine's part coordination"

/** Each has the reasons for which it refuses jobs and consumers, if it does. */
const MACHINES: Record<
  string,
  {
    create(directory: string): RaftModuleOptions['machine']
    jobs?: string
    consumers?: string
    hasOnlyJobs?: true
  }
> = {
  default: { create: () => undefined, consumers: 'a part of the machine: coordination' },
  plain: { create: () => plain, jobs: NO_JOBS },
  defined: { create: () => counter, jobs: NO_JOBS },
  combined: { create: () => combine({ app: plain }, MAIN), jobs: NO_JOBS },
  'combined with coordination': { create: () => combine({ app: plain, ...coordination }, MAIN) },
  'combined without main': {
    create: () => combine({ app: plain, ...coordination }),
    consumers: 'a part of the machine: app, coordination',
  },
  'with coordination from version 1': {
    create: () => combine({ app: plain, ...coordination }, { ...MAIN, since: { coordination: 1 } }),
  },
  SQLite: { create: events, jobs: NO_JOBS },
  'SQLite with coordination': {
    create: (directory) => combine({ app: events(directory), ...coordination }, MAIN),
  },
  sqliteCoordination: {
    create: (directory) => sqlite(join(directory, 'jobs.db'), sqliteCoordination),
    hasOnlyJobs: true,
  },
  'in a thread': { create: (directory) => inThread(directory, 'app.db'), jobs: NO_JOBS },
  'in a thread with coordination': { create: (directory) => inThread(directory, 'combined.db') },
}

@Injectable({ scope: Scope.REQUEST })
class User {}

function decorated(decorator: ClassDecorator, Base: Type): Type {
  @decorator
  class Sub extends Base {}
  return Sub
}

function guardedBy(Guard: Type): Type {
  @Controller()
  @UseGuards(Guard)
  class Pages {}
  return Pages
}

function withMiddleware(Base: Type): ModuleMetadata {
  class Middleware extends Base {
    use(): void {}
  }
  @Module({})
  class Site {
    configure = (consumer: MiddlewareConsumer) => consumer.apply(Middleware).forRoutes('site')
  }
  return { imports: [Site] }
}

function withUser(Base: Type): ModuleMetadata {
  class PerUser extends Base {
    @Inject(User) readonly user!: User
  }
  return { providers: [User, PerUser] }
}

const [SCOPE, NO_PROVIDER] = ['the scope of', 'among the providers']
const scope = Scope.REQUEST

/** Where the class of the method stands, and why it cannot run there. */
const PLACES: Record<string, readonly [(Class: Type) => ModuleMetadata, reason?: string]> = {
  provider: [(Class) => ({ providers: [Class] })],
  controller: [(Class) => ({ controllers: [decorated(Controller(), Class)] })],
  'base class': [(Class) => ({ providers: [class Sub extends Class {}] })],
  value: [(Class) => ({ providers: [{ provide: 'it', useValue: new Class() as object }] })],
  factory: [
    (Class) => ({ providers: [{ provide: 'it', useFactory: () => Promise.resolve(new Class()) }] }),
  ],
  'class of a module': [(Class) => ({ imports: [decorated(Module({}), Class)] })],
  'imported module': [(Class) => ({ imports: [moduleOf({ providers: [Class] })] })],
  'guard and provider': [(Class) => ({ providers: [Class], controllers: [guardedBy(Class)] })],
  guard: [(Class) => ({ controllers: [guardedBy(Class)] }), NO_PROVIDER],
  middleware: [withMiddleware, NO_PROVIDER],
  'request-scoped provider': [
    (Class) => ({ providers: [decorated(Injectable({ scope }), Class)] }),
    SCOPE,
  ],
  'request-scoped controller': [
    (Class) => ({ controllers: [decorated(Controller({ scope }), Class)] }),
    SCOPE,
  ],
  'request-scoped factory': [
    (Class) => ({
      providers: [{ provide: Class, scope, useFactory: () => new Class() as object }],
    }),
    SCOPE,
  ],
  'provider with a request-scoped one': [withUser, SCOPE],
  'transient provider': [
    (Class) => ({ providers: [decorated(Injectable({ scope: Scope.TRANSIENT }), Class)] }),
    SCOPE,
  ],
}

const DECORATORS = {
  Schedule: Schedule('it', '* * * * * *'),
  Worker: Worker('it'),
  Consumer: Consumer('it', { after: 0 }),
}

export interface Cell {
  readonly decorator: keyof typeof DECORATORS
  readonly machine: string
  readonly place: string
  readonly module: 'forRoot' | 'forTest'
}

export const CELLS: readonly Cell[] = (['Schedule', 'Worker', 'Consumer'] as const).flatMap(
  (decorator) =>
    Object.keys(MACHINES).flatMap((machine) =>
      Object.keys(PLACES).flatMap((place) =>
        (['forRoot', 'forTest'] as const).map((module) => ({ decorator, machine, place, module })),
      ),
    ),
)

export const TITLE = '@$decorator in a $place, machine $machine, $module'

export async function check(cell: Cell): Promise<void> {
  const [machine, [placed, misplaced]] = [MACHINES[cell.machine]!, PLACES[cell.place]!]
  const inputs: unknown[] = []
  class Handlers {
    @(DECORATORS[cell.decorator])
    handle(input: unknown): void {
      inputs.push(input)
    }
  }
  const directory = newDirectory()
  const options = { directory, machine: machine.create(directory), file: { segmentSize: 1 << 16 } }
  const imports = [RaftModule[cell.module](options), moduleOf(placed(Handlers))]
  const { module, node, coordinator } = await compile({ imports })
  const commands: unknown[] = []
  node.commits$.subscribe(({ command }) => commands.push(command))
  const app = module.createNestApplication()
  onTestFinished(() => app.close())

  const isConsumer = cell.decorator === 'Consumer'
  const reason = misplaced ?? (isConsumer ? machine.consumers : machine.jobs)
  if (reason !== undefined) {
    const error: unknown = await app.init().catch((error: unknown) => error)
    expect(error).toMatchObject({ name: 'ConfigError' })
    expect(String(error)).toMatch(new RegExp(`@${cell.decorator} \\w+\\.handle`))
    expect(String(error)).toContain(reason)
    return expect(commands).toEqual([])
  }
  await app.init()
  if (cell.decorator === 'Worker' || machine.hasOnlyJobs) await coordinator.queue('it').add(1)
  else if (isConsumer) await node.apply(COMMAND)
  await expect.poll(() => inputs.length).toBeGreaterThan(0)
  if (isConsumer && !machine.hasOnlyJobs) expect(inputs).toMatchObject([{ command: COMMAND }])
  if (machine.jobs !== undefined) expect(commands).toEqual([COMMAND])
}
