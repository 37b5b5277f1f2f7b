import { rejects, strictEqual } from 'node:assert'
import { ExpressAdapter } from '@nestjs/platform-express'
import { FastifyAdapter } from '@nestjs/platform-fastify'
import { Test } from '@nestjs/testing'
import { filter, firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/client'
import { RAFT_NODE, RaftModule } from 'rxraft/nest'
import type { ReplicaOf } from 'rxraft/replica'
import { App } from './app.ts'
import { machine } from './machine.ts'

/** Jest has this global, and Vitest with the option `globals`. */
declare const it: (title: string, test: () => Promise<void>) => void

async function logIn(url: string, user: string) {
  const body = new URLSearchParams({ user })
  const login = await fetch(`${url}/api/login`, { method: 'POST', body })
  const headers = { cookie: login.headers.get('set-cookie')! }
  const renewal = await fetch(`${url}/api/login`, { headers })
  const { token } = (await renewal.json()) as { token: string }
  return connect({ servers: [`${url}/clients`], cluster: 'cinema', machine, token })
}

for (const Adapter of [ExpressAdapter, FastifyAdapter]) {
  it(`only the user who holds a seat can book it, with the ${Adapter.name}`, async () => {
    const imports = [App, RaftModule.forTest()]
    const module = await Test.createTestingModule({ imports }).compile()
    const app = module.createNestApplication(new Adapter(), { logger: false })
    await app.listen(0, '127.0.0.1')
    const url = await app.getUrl()
    const [ann, bob] = [await logIn(url, 'ann'), await logIn(url, 'bob')]
    try {
      const ticket = { seat: 'A1', user: 'ann' }
      await ann.apply({ type: 'hold', ...ticket })
      strictEqual(await bob.apply({ type: 'book', ...ticket }), 'You do not hold A1.')
      await rejects(bob.apply({ type: 'markMailed', ...ticket }), { name: 'InvalidRequest' })
      strictEqual(await ann.apply({ type: 'book', ...ticket }), undefined)
      const seats$ = ann.liveQuery({ type: 'seats', user: 'ann' })
      await firstValueFrom(seats$.pipe(filter(([first]) => first?.state === 'mailed')))
      strictEqual(await (await fetch(`${url}/api/free`)).text(), '39')
      strictEqual((await fetch(`${url}/raft/readyz`)).status, 200)

      await app.get<ReplicaOf<typeof machine>>(RAFT_NODE).stop()
      strictEqual((await fetch(`${url}/api/free`)).status, 503)
    } finally {
      for (const client of [ann, bob]) client.close()
      await app.close()
    }
  })
}
