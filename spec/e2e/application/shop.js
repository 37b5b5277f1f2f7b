// An Express application that keeps a list of numbers, in one of four kinds of machine.
import express from 'express'
import { firstValueFrom } from 'rxjs'
import { combine, raft } from 'rxraft'
import { admin } from 'rxraft/admin' // added
import { coordinate, coordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

const { kind, id, peers, port, data } = JSON.parse(process.argv[2])

const list = { initial: [], apply: (all, n) => [[...all, n], n], query: (all) => all }
const ask = (query) => firstValueFrom(node.query(query))
let orders

const {
  machine,
  add = (n) => node.apply(n),
  read = () => ask(null),
} = {
  reducer: { machine: () => list },
  parts: {
    machine: () => combine({ even: list, odd: list }),
    add: (n) => node.apply([n % 2 ? 'odd' : 'even', n]),
    read: async () => [...(await ask(['even', null])), ...(await ask(['odd', null]))],
  },
  coordination: {
    machine: () => combine(coordination),
    add: (n) => orders.add(n),
    read: async () => (await orders.jobs('waiting', { limit: 10_000 })).map(({ value }) => value),
  },
  SQLite: {
    machine: () =>
      sqlite(`${data}.db`, {
        driver: 'libsql',
        migrations: ['create table item (n integer)'],
        apply: (db, n) => void db.run('insert into item values (?)', n),
        query: (db) => db.all('select n from item').map(({ n }) => n),
      }),
  },
}[kind]

const node = raft({
  id,
  members: Object.keys(peers),
  machine: machine(),
  storage: file(data, { segmentSize: 1 << 18 }),
  transport: tcp({ id, cluster: 'shop', listen: peers[id], peers }),
})
node.connect()
if (kind === 'coordination') orders = coordinate(node).queue('orders')

const app = express()
app.use(express.json())
app.use('/raft', admin(node, { token: process.env.RXRAFT_TOKEN })) // added
app.post('/items/:n', async ({ params }, response) => response.json(await add(Number(params.n))))
app.get('/items', async (_, response) => response.json((await read()).toSorted((a, b) => a - b)))
app.listen(port, '127.0.0.1')
