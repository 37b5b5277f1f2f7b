import { Module, type LoggerService, type ModuleMetadata } from '@nestjs/common'
import type { AbstractHttpAdapter } from '@nestjs/core'
import { ExpressAdapter } from '@nestjs/platform-express'
import { FastifyAdapter } from '@nestjs/platform-fastify'
import { Test, type TestingModule } from '@nestjs/testing'
import { combine, defineMachine } from 'rxraft'
import { coordination, type Coordinator } from 'rxraft/coordination'
import { RAFT_COORDINATOR, RAFT_NODE } from 'rxraft/nest'
import type { ReplicaOf } from 'rxraft/replica'
import { onTestFinished } from 'vitest'

export const PLATFORMS = Object.entries({ Express: ExpressAdapter, Fastify: FastifyAdapter })

export const counter = defineMachine({
  initial: 0,
  commands: { add: (sum) => [sum + 1, sum + 1] },
  queries: { sum: (sum) => sum },
})

export const machine = combine({ counter, ...coordination }, { main: 'counter' })

export type Node = ReplicaOf<typeof machine>

export function moduleOf(metadata: ModuleMetadata) {
  @Module(metadata)
  class App {}
  return App
}

/** Creates the providers, and stops the node after the test. `lines` gets the warnings and errors of Nest's logger. */
export async function compile(metadata: ModuleMetadata) {
  const lines: string[] = []
  const write = (line: unknown): void => void lines.push(String(line))
  const logger: LoggerService = { log: () => {}, warn: write, error: write }
  const module: TestingModule = await Test.createTestingModule(metadata).setLogger(logger).compile()
  const node = module.get<Node>(RAFT_NODE)
  onTestFinished(() => node.stop())
  return { module, lines, node, coordinator: module.get<Coordinator>(RAFT_COORDINATOR) }
}

export async function start(metadata: ModuleMetadata) {
  const compiled = await compile(metadata)
  await compiled.module.init()
  return compiled
}

/** Serves HTTP on a free port until the test ends. */
export async function listen(
  metadata: ModuleMetadata,
  adapter: AbstractHttpAdapter = new ExpressAdapter(),
) {
  const compiled = await compile(metadata)
  const app = compiled.module.createNestApplication(adapter)
  await app.listen(0, '127.0.0.1')
  onTestFinished(() => app.close())
  return { ...compiled, app, url: await app.getUrl() }
}
