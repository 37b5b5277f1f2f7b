/** An application with the npm client `etcd3`, and a member of etcd beside it. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { runWorker } from '../../harness/worker.ts'
import { actionsOf, type Store } from './actions.ts'
import { placeOf, settingsOf } from './settings.ts'

interface Client {
  put(key: string): { value(value: string): { exec(): Promise<unknown> } }
  get(key: string): { string(): Promise<unknown> }
  watch(): { prefix(prefix: string): { create(): Promise<unknown> } }
  readonly kv: { txn(request: { readonly success: readonly object[] }): Promise<unknown> }
}

runWorker((config) => {
  const { rows, libraries } = settingsOf(config)
  const { Etcd3 } = createRequire(join(libraries!, 'index.js'))('etcd3') as {
    Etcd3: new (options: { readonly hosts: string }) => Client
  }
  const place = placeOf(config)
  const client = new Etcd3({ hosts: `127.0.0.1:${config.members[place]!.port}` })
  const store: Store = {
    write: (key, value) => client.put(key).value(value).exec(),
    writeAll: (all) =>
      client.kv.txn({
        success: all.map(([key, value]) => ({
          request_put: { key: Buffer.from(key), value: Buffer.from(value) },
        })),
      }),
    read: (key) => client.get(key).string(),
    watch: () => client.watch().prefix('key/').create(),
  }
  return Promise.resolve({ leads: false, actions: actionsOf(store, rows, place) })
})
