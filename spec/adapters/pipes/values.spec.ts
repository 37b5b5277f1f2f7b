import { deepStrictEqual } from 'node:assert'
import { delay, firstValueFrom, lastValueFrom, mergeWith, NEVER, of, pipe, tap } from 'rxjs'
import { raft, type DiskRequest, type Envelope, type Notice } from 'rxraft'
import { decodeEnvelope } from 'rxraft/core'
import { memory } from 'rxraft/storage/memory'
import { port } from 'rxraft/transport/port'
import { tcp } from 'rxraft/transport/tcp'
import { expect, it } from 'vitest'
import { sum } from '../../docs/remedies/servers.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { live, spoiling } from './spoiled.ts'

const droppedIn = (notices: readonly Notice[]): string[] =>
  notices.filter(({ code }) => code === 'value-dropped').map(({ message }) => message)

it.each<[string, unknown, string]>([
  ['event saved', undefined, 'value is undefined, not an object'],
  ['event saved', Promise.resolve(), 'value is a promise'],
  ['event saved type', 'ack', 'value.type is "ack", not one of restored, saved'],
  ['event saved term', '1', 'saved.term is a string'],
  ['event restored batches', undefined, 'restored.batches is undefined'],
  ['event restored batches 0 bytes', new ArrayBuffer(4), 'batches[0].bytes is an ArrayBuffer'],
  ['event restored batches 0 bytes', new Uint8Array(3), 'bytes are not the packed entries'],
  ['event restored snapshot members', undefined, 'snapshot.members is undefined'],
  ['event chunkWritten isLast', undefined, 'but was asked for the last chunk'],
  ['event chunkRead isLast', undefined, 'empty before the last chunk'],
  ['event restored snapshot', undefined, 'in the place of entry 1'],
  ['event chunkRead offset', 7, 'from byte 7, but was asked for'],
  ['event chunkRead bytes', 'text', 'chunkRead.bytes is a string'],
  ['request save', Promise.resolve(), 'invalid request: value is a promise'],
  ['request writeChunk bytes', 'text', 'invalid request: writeChunk.bytes is a string'],
])('a node with "%s" as %o fails, and names the storage and the fault', (place, junk, fault) => {
  const [failure] = live(spoiling(place, junk)).failures
  expect(failure?.message).toContain('the storage has')
  expect(failure?.message).toContain(fault)
})

it.each<[string, unknown, string]>([
  ['inbound heartbeat', null, 'envelope is null'],
  ['inbound heartbeat', new Uint8Array(9), 'envelope is a typed array'],
  ['inbound heartbeat', decodeEnvelope(new Uint8Array(3)), 'does not match its checksum'],
  ['inbound heartbeat', { type: 'notice', code: 'mine' }, 'notice.message is undefined'],
  ['inbound heartbeat message type', 'ping', 'message.type is "ping"'],
  ['inbound append message batches 0 bytes', { 0: 1 }, 'batches[0].bytes is an object'],
  ['inbound forward message bytes', new Uint8Array(3), 'bytes are not the packed entries'],
  ['inbound install message members', undefined, 'message.members is undefined'],
])('a node with "%s" as %o goes on, and warns once a second', (place, junk, fault) => {
  const { failures, notices } = live(spoiling(place, junk))
  expect(failures).toEqual([])
  expect(droppedIn(notices)[0]).toContain(fault)
  expect(droppedIn(notices).length).toBeLessThanOrEqual(8)
})

it('a storage may load `null` for what it has never saved', () => {
  const nulls = { snapshot: null, identity: null, failed: null }
  const { failures, notices, sums } = live((side, value) =>
    side === 'event' ? { ...nulls, ...(value as object) } : value,
  )
  expect([failures, droppedIn(notices), sums]).toEqual([[], [], [3]])
})

it('a transport may carry an unknown identity as `null`', () => {
  const { failures, notices, sums } = live((side, value) => {
    const { identity } = value as Envelope
    if (side !== 'inbound' || identity?.id !== undefined) return value
    return { ...(value as Envelope), identity: { ...identity, id: null } }
  })
  expect([failures, droppedIn(notices), sums]).toEqual([[], [], [3]])
})

it('a wrong notice of a storage stops no node', async () => {
  const notices: Notice[] = []
  const storage = pipe(memory(), mergeWith(of({ type: 'notice', code: 'mine' } as Notice)))
  const node = raft({ id: 'a', machine: sum, storage, log: (it) => notices.push(it) })
  node.connect()
  expect(await node.apply(1)).toBe(1)
  await node.stop()
  expect(droppedIn(notices)).toEqual([expect.stringMatching(/^the storage .* notice.message/)])
})

it.each(['storage', 'transport'])('a %s that is no operator is named', async (option) => {
  const node = raft({ id: 'a', machine: sum, log: false, storage: memory(), [option]: memory })
  const end = lastValueFrom(node.role$)
  node.connect()
  await expect(end).rejects.toThrow(`the ${option} has returned a function, not an Observable`)
})

it.each([
  ['tcp', () => tcp({ id: 'a', cluster: 'pipes', listen: '127.0.0.1:0', peers: {} })],
  ['port', () => port({ id: 'a', peers: {} })],
])('%s names the fault of an envelope that it cannot encode', async (_, make) => {
  const envelope = { from: 'a', to: 'b', message: { type: 'append' } } as Envelope
  await expect(lastValueFrom(of(envelope).pipe(make()))).rejects.toThrow(
    'the transport has got an invalid envelope: envelope.message.batches is undefined',
  )
})

it('the first event of `memory()` has no hidden fields that a marble test would compare', async () => {
  const loaded = await firstValueFrom(NEVER.pipe(memory()))
  deepStrictEqual(loaded, { type: 'restored', term: 0, vote: undefined, batches: [] })
})

it('a piped `memory()` keeps its bookmark without a save', () => {
  const time = new VirtualCluster()
  const requests: DiskRequest[] = []
  const storage = pipe(
    tap((it: DiskRequest) => requests.push(it)),
    delay(3, time.clock),
    memory(),
  )
  const node = raft({
    id: 'a',
    machine: sum,
    storage,
    scheduler: time.clock,
    turnScheduler: time.clock,
  })
  const running = node.connect()
  time.pass(3_000)
  running.unsubscribe()
  time.stop()
  expect(requests).not.toEqual([])
  expect(JSON.stringify(requests)).not.toContain('bookmark')
})
