// A replica that archives to `s3://backups/shop`. It adds a row for each line of its input, and prints what it stores.
import { createInterface } from 'node:readline'
import { archive, encrypted, s3 } from 'rxraft/archive'
import { replica, type ReplicaOptions } from 'rxraft/replica'
import { shop } from './archiveShop.ts'

type Place = Pick<ReplicaOptions<never, never, never>, 'directory' | 'discover' | 'listen'>

const { publicKey, ...place } = JSON.parse(process.argv[2]!) as Place & { publicKey?: string }
const node = await replica({
  bootstrap: { until: '2999-01-01' },
  ...place,
  machine: shop,
  secret: 'a secret that only these specs use',
})
const target = { ...s3('s3://backups/shop'), logEvery: 200 }
archive(node, publicKey ? encrypted(target, { publicKey }) : target, {
  backupEvery: 3_000,
}).subscribe(({ kind, index }) => console.log(`${kind === 'log' ? 'shipped' : 'stored'} ${index}`))

for await (const line of createInterface(process.stdin)) {
  let entry = 0
  const rows = await node.apply(line, { onQueued: (index) => (entry = index) })
  console.log(`applied ${rows} ${entry}`)
}
