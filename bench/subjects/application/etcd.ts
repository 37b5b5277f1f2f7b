/** An application with the npm client `etcd3`, and a member of etcd beside it. `mode` is the directory of that library. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { runWorker } from '../../harness/worker.ts'
import { actionsOf } from './actions.ts'

interface Watcher {
  on(event: 'put', listener: (put: { readonly value: Buffer }) => void): unknown
}

interface Client {
  put(key: string): { value(value: string): { exec(): Promise<unknown> } }
  get(key: string): { string(): Promise<unknown> }
  watch(): { prefix(prefix: string): { create(): Promise<Watcher> } }
}

runWorker(async ({ id, members, mode }) => {
  const { Etcd3 } = createRequire(join(mode, 'index.js'))('etcd3') as {
    Etcd3: new (options: { readonly hosts: string }) => Client
  }
  const { port } = members.find((member) => member.id === id)!
  const client = new Etcd3({ hosts: `127.0.0.1:${port}` })
  const actions = await actionsOf({
    write: (key, value) => client.put(key).value(value).exec(),
    read: (key) => client.get(key).string(),
    watch: async (onValue) =>
      (await client.watch().prefix('key/').create()).on('put', (put) => onValue(String(put.value))),
  })
  return { leads: false, actions }
})
