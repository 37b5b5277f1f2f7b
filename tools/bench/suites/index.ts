import { application } from './application.ts'
import { backlog } from './backlog.ts'
import { client } from './client.ts'
import { codec } from './codec.ts'
import { container } from './container.ts'
import { counts } from './counts.ts'
import { dates } from './dates.ts'
import { engineSuite } from './compareEngines.ts'
import { storeSuite } from './compareStores.ts'
import { election } from './election.ts'
import { failover } from './failover.ts'
import { growth } from './growth.ts'
import { hosts } from './hosts.ts'
import { http } from './http.ts'
import { idle } from './idle.ts'
import { jobs } from './jobs.ts'
import { largeValues } from './largeValues.ts'
import { longRun } from './longRun.ts'
import { machine } from './machine.ts'
import { metrics } from './metrics.ts'
import { pages } from './pages.ts'
import { replicas } from './replicas.ts'
import { restart } from './restart.ts'
import { schedules } from './schedules.ts'
import { snapshot } from './snapshot.ts'
import { streams } from './streams.ts'
import { subscriber } from './subscriber.ts'
import { table } from './table.ts'
import { tableRestart } from './tableRestart.ts'
import { writes } from './writes.ts'
import type { Suite } from '../suite.ts'

const floor = { name: 'floor', script: 'floor.ts', mode: '' }

export const suites: readonly Suite[] = [
  application,
  writes,
  container,
  table,
  tableRestart,
  counts,
  engineSuite({
    name: 'engine',
    about:
      'commands through node.submit(), compared with replication without a protocol and with one disk and wire',
    subject: { name: 'engine', script: 'engine.ts', mode: 'submit' },
    floor,
  }),
  engineSuite({
    name: 'propose',
    about: 'commands through the operator propose(node, { concurrency })',
    notQuick: true,
    subject: { name: 'engine', script: 'engine.ts', mode: 'propose' },
  }),
  engineSuite({
    name: 'objects',
    about: 'objects as commands, with the default codec, compared with commands that are bytes',
    notQuick: true,
    subject: { name: 'objects', script: 'objects.ts', mode: '' },
    baseline: { name: 'bytes', script: 'engine.ts', mode: 'submit' },
  }),
  engineSuite({
    name: 'defined',
    about: 'the commands of `objects` through defineMachine, compared with a plain reducer',
    notQuick: true,
    subject: { name: 'defined', script: 'objects.ts', mode: 'defined' },
    baseline: { name: 'objects', script: 'objects.ts', mode: '' },
  }),
  engineSuite({
    name: 'ceiling',
    about:
      'replication without a protocol, compared with one disk and wire, and with writes that block the process',
    notQuick: true,
    subject: { name: 'blocking', script: 'ceiling.ts', mode: 'blocking' },
    floor,
  }),
  failover,
  hosts,
  replicas,
  restart,
  streams,
  subscriber,
  pages,
  idle,
  metrics,
  http,
  storeSuite(
    {
      name: 'client',
      about:
        'clients of rxraft/kv outside of the cluster, compared with those of etcd: puts, linearizable reads, both',
    },
    [client],
  ),
  storeSuite(
    { name: 'etcd', about: 'etcd with its own clients: puts, linearizable reads, both' },
    [],
  ),
  election,
  codec,
  snapshot,
  machine,
  dates,
  longRun,
  jobs,
  schedules,
  backlog,
  growth,
  largeValues,
]
