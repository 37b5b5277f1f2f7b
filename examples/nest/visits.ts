import { Controller, Get, Inject, Post } from '@nestjs/common'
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
}
