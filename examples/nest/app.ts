import { Module } from '@nestjs/common'
import { RaftModule } from 'rxraft/nest'
import { machine } from './machine.ts'
import { Reports } from './reports.ts'
import { Visits } from './visits.ts'

const { DATA, DISCOVER, LISTEN, SECRET, BOOTSTRAP_UNTIL, RXRAFT_TOKEN } = process.env

const raft = RaftModule.forRoot({
  machine,
  pureQueries: true,
  directory: DATA ?? './data/nest',
  discover: DISCOVER,
  listen: LISTEN,
  secret: SECRET,
  bootstrap: { until: BOOTSTRAP_UNTIL },
  admin: { path: '/raft', token: RXRAFT_TOKEN },
})

@Module({ imports: [raft], providers: [Reports], controllers: [Visits] })
export class App {}
