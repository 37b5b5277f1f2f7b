/* global Buffer, process, structuredClone */
// jest runs this file in a realm of its own: the buffers, errors and clones of Node.js are foreign here.
const { mkdtempSync } = require('node:fs')
const { pathToFileURL } = require('node:url')
const { runInNewContext } = require('node:vm')
const { describe, expect, it } = require('@jest/globals')
const { raft } = require('rxraft')
const { sqlite } = require('rxraft/machine/sqlite')
const { file } = require('rxraft/storage/file')
const { memory } = require('rxraft/storage/memory')
const { machineLaws, storageLaws, transportLaws } = require('rxraft/testing')
const { tcp } = require('rxraft/transport/tcp')

const peers = JSON.parse(process.env.PEERS)
const directory = () => mkdtempSync('data-')
const files = (path = directory()) => file(path, { segmentSize: 1 << 20, unsafeNoFsync: true })

const values = () => [new Date(5), new Map([[1, { a: 2 }]]), new Set([1]), new Uint8Array([7])]
const foreign = () => [structuredClone(values()), runInNewContext(`(${values})()`)]

const list = {
  initial: [],
  apply: (items, item) => [structuredClone([...items, item]), item],
  query: (items) => items,
}

const blobs = {
  migrations: ['create table item (bytes blob not null)'],
  apply: (db, bytes) => db.run('insert into item values (?)', bytes).changes,
  query: (db) => db.all('select bytes from item order by rowid'),
}

async function using(options, use) {
  const node = raft({ id: 'a', storage: memory(), log: false, ...options })
  const running = node.connect()
  try {
    return await use(node)
  } finally {
    await running[Symbol.asyncDispose]()
  }
}

describe('files', () => storageLaws(it, () => files()))

describe('tcp', () =>
  transportLaws(it, () => (id) => tcp({ id, cluster: 'laws', listen: peers[id], peers })))

describe('a reducer', () => machineLaws(it, list, { commands: foreign(), queries: [null] }))

describe('SQLite', () =>
  machineLaws(it, () => sqlite(`${directory()}/blobs.db`, blobs), {
    commands: [Buffer.from('a'), null, new Uint8Array([1])],
    queries: [null],
  }))

it('values of another realm arrive as what they are, also after a restart', async () => {
  const path = directory()
  const machine = { initial: [], apply: (items, more) => [[...items, ...more], items] }
  await using({ machine, storage: files(path) }, (node) => node.apply(foreign()))
  const items = await using({ machine, storage: files(path) }, (node) => node.apply([]))
  expect(items).toEqual([values(), values()])
})

it('SQLite runs in a worker thread', async () => {
  const machine = sqlite(`${directory()}/notes.db`, pathToFileURL('notes.js'))
  expect(await using({ machine }, (node) => node.apply('first'))).toBe('worker')
})
