import { randomUUID } from 'node:crypto'
import { request, type Agent } from 'node:http'
import { firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/kv'

const PUTS = 10
const VALUE = 'x'.repeat(64)

/** One client opens a session, watches and writes, then leaves no key behind. */
export async function visit(address: string, port: number, agent: Agent): Promise<void> {
  const client = connect({ servers: [`127.0.0.1:${port}`], timeout: 30_000 })
  const name = randomUUID()
  try {
    const version = await firstValueFrom(client.put(name, VALUE))
    await firstValueFrom(client.watch(name, version))
    await send(`http://${address}/watch?prefix=${name}&from=${version}`, 'GET', agent)
    for (let i = 0; i < PUTS; i++)
      await send(`http://${address}/kv/${name}/${i}?ttl=1`, 'PUT', agent)
    await firstValueFrom(client.delete(name))
  } finally {
    client.close()
  }
}

/** Leaves a watch as soon as it has begun. */
const send = (url: string, method: 'GET' | 'PUT', agent: Agent): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const headers = { 'idempotency-key': randomUUID() }
    request(url, { method, agent, headers }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`${url}: status ${response.statusCode}`))
      if (method === 'GET') resolve(response.destroy())
      else response.resume().on('end', resolve)
    })
      .on('error', reject)
      .end(method === 'PUT' ? VALUE : undefined)
  })
