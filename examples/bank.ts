/**
 * A bank in replicated SQLite. Three processes move money while one after another gets `kill -9`.
 *
 *   npx tsx examples/bank.ts
 */
import { fork } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isRaftError, raft } from 'rxraft'
import { sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

const bank = (path: string) =>
  sqlite(path, {
    migrations: [
      `create table account (id integer primary key, cents integer not null check (cents >= 0));
       create table transfer (source references account, target references account, cents integer);
       insert into account values (0, 2500), (1, 2500), (2, 2500), (3, 2500)`,
    ],
    commands: {
      // An overdraft violates the check in the last statement, which undoes the first two as well.
      transfer: (db, transfer: { from: number; to: number; cents: number }) => {
        db.run('insert into transfer values (:from, :to, :cents)', transfer)
        db.run('update account set cents = cents + :cents where id = :to', transfer)
        db.run('update account set cents = cents - :cents where id = :from', transfer)
      },
    },
    queries: {
      audit: (db) =>
        db.get('select sum(cents) cents, (select count(*) from transfer) transfers from account'),
    },
  })

const ids = ['a', 'b', 'c']
const ports = (process.env.PORTS ?? '7821,7822,7823').split(',')
const peers = Object.fromEntries(ids.map((id, i) => [id, `127.0.0.1:${ports[i]}`]))

/** One server: moves money without end, and sends an audit after every 20 transfers. */
async function serve(id: string, data: string): Promise<never> {
  const node = raft({
    id,
    members: ids,
    machine: bank(join(data, id, 'bank.db')),
    storage: file(join(data, id, 'log')),
    transport: tcp({ id, cluster: 'bank', listen: peers[id]!, peers }),
    log: false,
  })
  node.connect()
  process.on('disconnect', () => process.exit())
  const patient = { timeout: Infinity }
  for (;;) {
    for (let i = 0; i < 20; i++) {
      const fields = { from: randomInt(4), to: randomInt(4), cents: randomInt(1, 1000) }
      await node.apply({ type: 'transfer', ...fields }, patient).catch((error: unknown) => {
        if (!isRaftError(error) || error.code !== 'command-failed') throw error
      })
    }
    process.send!(await node.read({ type: 'audit' }, patient))
  }
}

/** Starts the servers, and kills and restarts each of them. */
async function supervise(): Promise<void> {
  const data = mkdtempSync(join(tmpdir(), 'rxraft-bank-'))
  const start = (id: string) => fork(process.argv[1]!, [id, data])
  const servers = new Map(ids.map((id) => [id, start(id)]))
  const kill = (id: string) => {
    servers.get(id)!.kill('SIGKILL')
    return once(servers.get(id)!, 'exit')
  }
  const audit = async (id: string) => {
    const values: unknown[] = await once(servers.get(id)!, 'message')
    console.log(`${id} has ${JSON.stringify(values[0])}`)
  }
  for (const id of ids) {
    await audit(id)
    console.log(`kill -9 ${id}`)
    await kill(id)
    servers.set(id, start(id))
    await audit(id)
  }
  await Promise.all(ids.map(kill))
  rmSync(data, { recursive: true })
}

const [id, data] = process.argv.slice(2)
await (id === undefined ? supervise() : serve(id, data!))
