import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { expectEachEvent } from './events.ts'
import { Host } from './host.ts'
import { programOf, type CreateSupervisor } from './supervisors.ts'

export const APP = programOf('app.mjs')

const ON_SQLITE = APP.replace('combine(coordination)', "sqlite('data/app.db', sqliteCoordination)")
  .replace('coordinate, coordination', 'coordinate, sqliteCoordination')
  .replace("{ combine } from 'rxraft'", "{ sqlite } from 'rxraft/machine/sqlite'")

/** Plain JavaScript calls its decorators. */
const IN_NEST = `
  import 'reflect-metadata'
  import { Module } from '@nestjs/common'
  import { NestFactory } from '@nestjs/core'
  import { RAFT_COORDINATOR, RAFT_NODE, RaftModule, Schedule } from 'rxraft/nest'

  class Reports {
    send({ due }) {
      console.log('report', due.toISOString(), process.pid)
    }
  }
  const { prototype } = Reports
  Schedule('report', '* * * * * *')(prototype, 'send', Object.getOwnPropertyDescriptor(prototype, 'send'))
  class App {}
  Module({ imports: [RaftModule.forRoot({ directory: 'data', sameHost: true })], providers: [Reports] })(App)
  const app = await NestFactory.createApplicationContext(App, { logger: ['warn', 'error'] })
  app.enableShutdownHooks()
  const [node, coordinator] = [app.get(RAFT_NODE), app.get(RAFT_COORDINATOR)]`

/** These tests mostly wait, so each supervisor has a spec of its own, and the two run side by side. */
export function testUnder(create: CreateSupervisor): void {
  it.each([
    [1, 'a reducer', APP],
    [2, 'a reducer', APP],
    [3, 'a reducer', APP],
    [2, 'SQLite', ON_SQLITE],
    [3, 'NestJS', IN_NEST],
  ])('%i processes with %s go through each event', async (count, _, program) => {
    const host = await Host.of(create, program)
    await expectEachEvent(host, count)
    expect(existsSync(join(host.folder, 'data/replica-2/app.db'))).toBe(program === ON_SQLITE)
  })

  it('one of three killed processes says what to do, and that works', async () => {
    const host = await Host.of(create)
    const { supervisor } = host
    await host.goesThrough(() => supervisor.start(3), 3)
    await supervisor.crash()
    await supervisor.start(1)
    const advice = /too few processes have returned.* Start 1 more, as `pm2 scale APP 2` does/
    await eventually(() => advice.test(supervisor.output()), 'the advice')
    await host.goesThrough(() => supervisor.scale(2), 2)
    await host.goesThrough(() => supervisor.scale(1), 1)
    await host.expectLaws()
  })

  it.each([1, 3])('%i processes that exit at once outlast a reload', async (count) => {
    const exits =
      "\nfor (const it of ['SIGINT', 'disconnect']) process.on(it, () => process.exit())"
    const host = await Host.of(create, APP + exits)
    await host.goesThrough(() => host.supervisor.start(count), count)
    await host.goesThrough(() => host.supervisor.reload(), count)
    await host.expectLaws()
    if (count === 1)
      expect(host.supervisor.output()).toContain('This process has no vote, and ends')
  })
}
