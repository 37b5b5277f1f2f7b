import { Module } from '@nestjs/common'
import { APP_FILTER } from '@nestjs/core'
import { RaftExceptionFilter, RaftModule } from 'rxraft/nest'
import { BoxOffice } from './boxOffice.ts'
import { Login } from './login.ts'
import { machine } from './machine.ts'
import { Pages } from './pages.ts'
import { Tokens } from './tokens.ts'

const raft = RaftModule.forRoot({
  machine,
  pureQueries: true,
  directory: process.env.DATA ?? 'data/1',
  discover: process.env.DISCOVER,
  listen: process.env.LISTEN,
  secret: process.env.SECRET,
  bootstrap: { until: process.env.BOOTSTRAP_UNTIL },
  admin: { path: '/raft', token: process.env.RXRAFT_TOKEN },
  webSockets: Pages,
})

@Module({
  imports: [raft],
  controllers: [BoxOffice, Login],
  providers: [Pages, Tokens, { provide: APP_FILTER, useClass: RaftExceptionFilter }],
})
export class App {}
