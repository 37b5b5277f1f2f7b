import { asapScheduler, firstValueFrom, NEVER, of, Subject, toArray } from 'rxjs'
import { raft, type Kept, type Mark, type Plan, type Progress, type Settle } from 'rxraft'
import * as client from 'rxraft/client'
import { propose, query } from 'rxraft/operators'
import { memory } from 'rxraft/storage/memory'
import { refound, recoverCluster } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import { expect, it, onTestFinished } from 'vitest'

/** The values that versions 0.1 and 0.2 exported. `released.ts` has the types. */
const released = {
  rxraft: `
    ChangeRefused CommandFailed CommandTooLarge Compacted ConfigError CorruptLog DatabaseBehind
    DirectoryLocked DiskLost Diverged FormerWitness ImpureReducer InvariantError MachineFailed
    NoSpace NoState NotCaughtUp NotConnected NotLeader NotReplicable OutsideCluster Overloaded
    Overtaken RaftError SessionExpired Stopped StorageError Superseded Timeout TransferFailed
    Unanswered Undecodable UnknownFormat UnknownMembers UnknownVersion UpgradeRefused
    WrongCluster WrongDatabase WrongServer bytes combine commandsIn isRaftError messageOf
    msgpack partsOf raft raft$ restoreCluster`,
  'rxraft/client': `
    AuthenticationFailed ClientClosed Closed CommandFailed CommandTooLarge Compacted ConfigError
    Failed InvalidRequest NoSpace NotLeader NotReplicable Overloaded RaftError Refused Rejected
    ResultLost ServerError SessionExpired Timeout Undecodable Unreachable bytes connect msgpack`,
  'rxraft/client/server': 'clientDescriptors portOf serveClients',
  'rxraft/client/websocket': 'serveWebSockets tokenOf',
  'rxraft/coordination': `
    ClaimLost JobFailed JobNotFound LockBusy checkCommand checkQuery coordinate coordination
    namesIn serveCoordination sqliteCoordination`,
  'rxraft/core': `
    decodeEnvelope encodeEnvelope initialState lastIndexOf nextTimeout pack reduce slice unpack`,
  'rxraft/kv': 'ConditionFailed connect',
  'rxraft/machine/sqlite': 'ConstraintViolated DatabaseInUse SqlError sqlite',
  'rxraft/metrics': `
    PROMETHEUS_TYPE histogramSince isGood metrics prometheusText quantile spareServers`,
  'rxraft/operators': `
    alarm apply commitsFrom deliver electionTimer heartbeats loop persist propose query
    quorumTimer snapshots whileLeader`,
  'rxraft/storage/custom': `
    appendChunk applySave checkCompaction crc32 dropBefore emptyLogState isComplete isPacked
    lastIndexOf missingChunk pack slice storageOn truncateAndAppend unpack`,
  'rxraft/storage/file': 'file inspect readEntries recoverCluster refound verify',
  'rxraft/storage/level': 'level',
  'rxraft/storage/memory': 'memory memoryDisk',
  'rxraft/testing': `
    VirtualClock chaos chaosSchedule checkers cluster cuts expectLeader expectStream
    linearizable machineLaws network scheduled seeded shrink simulate storageLaws survivable
    transportLaws`,
  'rxraft/transport/memory': 'cutWhile duplicate latency loss network reorder',
  'rxraft/transport/tcp': 'ListenError certifiedId endings renewals tcp',
  '../../adapters/client/browser.ts': `
    AuthenticationFailed ClientClosed Closed CommandFailed CommandTooLarge Compacted ConfigError
    Failed InvalidRequest NoSpace NotLeader NotReplicable Overloaded RaftError Refused Rejected
    ResultLost ServerError SessionExpired Timeout Undecodable Unreachable bytes connect msgpack`,
}

it.each(Object.entries(released))('%s exports every released value', async (entry, names) => {
  const exported = (await import(entry)) as object
  expect(names.match(/\S+/g)!.filter((name) => !(name in exported))).toEqual([])
})

it('a program with the old names of options, streams and types runs', async () => {
  const node = raft({
    id: 'a',
    machine: { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const },
    storage: memory(),
    tuned: { atLeast: 110 },
    turns: asapScheduler,
  })
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  await node.ready()
  expect(node.room$).toBe(node.drain$)

  const progress: Progress<number>[] = await firstValueFrom(node.propose(2).pipe(toArray()))
  expect(progress.at(-1)).toMatchObject({ type: 'applied', result: 2 })
  const result = await new Promise<number>((applied, failed) => {
    const settle: Settle<number> = { applied, failed }
    node.submit(3, settle)
  })
  expect(result).toBe(5)

  const plan: Plan = { learners: ['b'] }
  const kept: Kept = 'nobody'
  const mark: Pick<Mark, 'index'> = { index: 1 }
  expect([plan, kept, mark]).toHaveLength(3)
})

it('options under an old name are validated, and errors mention that name', () => {
  const machine = { initial: 0, apply: () => [0, 0] as const }
  expect(() => raft({ id: 'a', machine, tuned: { atLeast: 1 } })).toThrow(/^tuned is /)
  const own = { id: 'a', cluster: 'c', listen: '127.0.0.1:0', peers: {} }
  expect(() => tcp({ ...own, strangers: 'refuse' })).not.toThrow()
  expect(() => tcp({ ...own, strangers: 'reject' as never })).toThrow(/^strangers is /)
})

it('operators accept a node that has `room$` instead of `drain$`', async () => {
  const room$ = new Subject<void>()
  const submit = (value: number, settle: Settle<number>): void => settle.applied(value, 1, 1)
  const proposer = { leader$: NEVER, room$, submit }
  expect(await firstValueFrom(of(7).pipe(propose(proposer)))).toBe(7)
  const asked = { room$, query: (question: number) => of(question + 1) }
  expect(await firstValueFrom(of(7).pipe(query(asked)))).toBe(8)
})

it('errors are instances of both their old and their new class', () => {
  const closed = new client.ClientClosed('none')
  expect(closed).toBeInstanceOf(client.Closed)
  expect(new client.AuthenticationFailed('x')).toBeInstanceOf(client.Refused)
  expect(new client.InvalidRequest('x')).toBeInstanceOf(client.Rejected)
  expect(new client.ServerError('x', 'x', 'none', false)).toBeInstanceOf(client.Failed)
  expect(closed.code).toBe('closed')
  expect(refound).toBe(recoverCluster)
})
