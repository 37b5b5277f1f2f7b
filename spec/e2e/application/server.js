// An application for bundlers. It has no `import.meta` and no `await` at the top, so it can become CommonJS.
import { pathToFileURL } from 'node:url'
import { combine, raft } from 'rxraft'
import { admin } from 'rxraft/admin'
import { coordinate, coordination } from 'rxraft/coordination'
import { ConstraintViolated, sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import * as notes from './notes.js'

async function using(name, machine, use) {
  const node = raft({
    id: 'a',
    machine,
    storage: file(name, { segmentSize: 1 << 20 }),
    log: false,
  })
  const running = node.connect()
  console.log(name, ...(await use(node)))
  await running[Symbol.asyncDispose]()
}

async function addJob(node) {
  const shop = coordinate(node)
  await shop.queue('mail').add({ at: new Date(5) })
  const { queues } = await shop.overview()
  return [queues[0].waiting]
}

async function addNotes(node) {
  const thread = await node.apply('first')
  const { cause } = await node.apply('first').catch((error) => error)
  return [thread, cause.name, cause instanceof ConstraintViolated, await node.apply(null)]
}

async function openDashboard(node) {
  const server = await admin(node, { token: 'the-token-of-this-program' }).listen(0, '127.0.0.1')
  const get = (path) => globalThis.fetch(`http://127.0.0.1:${server.address().port}/${path}`)
  const [script] = /ui\/main[^"]+/.exec(await (await get('ui')).text())
  return [(await (await get(script)).text()).includes('Sign in')]
}

async function main(extension) {
  await using('dashboard', combine(coordination), openDashboard)
  await using('jobs', combine(coordination), addJob)
  await using('local', sqlite('local.db', notes), addNotes)
  await using('options', sqlite('options.db', pathToFileURL(`notes${extension}`)), addNotes)
  await using('machine', sqlite(pathToFileURL(`machine${extension}`)), addNotes)
}

void main(process.argv[2])
