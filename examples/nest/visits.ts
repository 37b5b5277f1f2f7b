import { Controller, Get, Inject, Post, Sse, type MessageEvent } from '@nestjs/common'
import { map, type Observable } from 'rxjs'
import { NODE, type Node } from './cluster.ts'

@Controller('visits')
export class Visits {
  constructor(@Inject(NODE) private readonly node: Node) {}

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
