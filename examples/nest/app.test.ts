import { strictEqual } from 'node:assert'
import { ExpressAdapter } from '@nestjs/platform-express'
import { FastifyAdapter } from '@nestjs/platform-fastify'
import { Test } from '@nestjs/testing'
import { RaftModule } from 'rxraft/nest'
import { App } from './app.ts'

/** Jest has this global, and Vitest with the option `globals`. */
declare const it: (title: string, test: () => Promise<void>) => void

for (const Adapter of [ExpressAdapter, FastifyAdapter]) {
  it(`the example counts visits from zero, with the ${Adapter.name}`, async () => {
    const imports = [App, RaftModule.forTest()]
    const module = await Test.createTestingModule({ imports }).compile()
    const app = module.createNestApplication(new Adapter())
    try {
      await app.listen(0, '127.0.0.1')
      const url = await app.getUrl()
      await fetch(`${url}/visits`, { method: 'POST' })
      strictEqual(await (await fetch(`${url}/visits`)).text(), '1')
      strictEqual((await fetch(`${url}/raft/readyz`)).status, 200)
    } finally {
      await app.close()
    }
  })
}
