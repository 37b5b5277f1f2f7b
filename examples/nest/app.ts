import { Module } from '@nestjs/common'
import { RaftModule } from 'rxraft/nest'
import { machine } from './machine.ts'
import { Reports } from './reports.ts'
import { Visits } from './visits.ts'

const { DATA, DISCOVER, LISTEN, SECRET, BOOTSTRAP, RXRAFT_TOKEN } = process.env

const raft = RaftModule.forRoot({
  machine,
  directory: DATA ?? './data/nest',
  discover: DISCOVER,
  listen: LISTEN,
  secret: SECRET,
  bootstrap: BOOTSTRAP === 'false' ? false : undefined,
  admin: { path: '/raft', token: RXRAFT_TOKEN },
})

@Module({ imports: [raft], providers: [Reports], controllers: [Visits] })
export class App {}
