import { Controller, Get, Post, Sse, type MessageEvent } from '@nestjs/common'
import { map, type Observable } from 'rxjs'
import { InjectNode } from 'rxraft/nest'
import type { ReplicaOf } from 'rxraft/replica'
import type { machine } from './machine.ts'

@Controller('visits')
export class Visits {
  constructor(@InjectNode() private readonly node: ReplicaOf<typeof machine>) {}

  @Post()
  add(): Promise<number> {
    return this.node.apply({ type: 'visit' })
  }

  @Get()
  sum(): Promise<number> {
    return this.node.read({ type: 'sum' })
  }

  /** A stop completes the view, so it waits for no browser. */
  @Sse('live')
  live(): Observable<MessageEvent> {
    return this.node.liveQuery({ type: 'sum' }).pipe(map((sum) => ({ data: String(sum) })))
  }
}
