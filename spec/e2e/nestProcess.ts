// The program that nest.release.spec.ts starts.
import {
  Controller,
  Get,
  Injectable,
  Logger,
  Module,
  Post,
  Sse,
  type MessageEvent,
} from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { ExpressAdapter } from '@nestjs/platform-express'
import { FastifyAdapter } from '@nestjs/platform-fastify'
import { map, type Observable } from 'rxjs'
import { combine, defineMachine } from 'rxraft'
import { coordination, type Firing } from 'rxraft/coordination'
import { InjectNode, RaftModule, Schedule } from 'rxraft/nest'
import type { ReplicaOf } from 'rxraft/replica'

const visits = defineMachine({
  initial: 0,
  commands: { visit: (sum) => [sum + 1, sum + 1] },
  queries: { sum: (sum) => sum },
})

const machine = combine({ visits, ...coordination }, { main: 'visits' })

@Controller('visits')
class Visits {
  constructor(@InjectNode() private readonly node: ReplicaOf<typeof machine>) {}

  @Post()
  add(): Promise<number> {
    return this.node.apply({ type: 'visit' })
  }

  @Get()
  sum(): Promise<number> {
    return this.node.read({ type: 'sum' })
  }

  @Sse('live')
  live(): Observable<MessageEvent> {
    return this.node.liveQuery({ type: 'sum' }).pipe(map((sum) => ({ data: String(sum) })))
  }
}

@Injectable()
class Reports {
  private readonly logger = new Logger('Reports')

  @Schedule('report', process.env.CRON ?? '* * * * *')
  send({ due }: Firing): void {
    this.logger.log(`report for ${due.toISOString()}`)
  }
}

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
class App {}

const { PORT = 3000, HOST = '127.0.0.1', PLATFORM } = process.env

const adapter = PLATFORM === 'fastify' ? new FastifyAdapter() : new ExpressAdapter()
const app = await NestFactory.create(App, adapter)
app.enableShutdownHooks()
await app.listen(PORT, HOST)
