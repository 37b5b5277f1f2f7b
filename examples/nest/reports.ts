import { Inject, Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common'
import { coordinate } from 'rxraft/coordination'
import { NODE, type Node } from './cluster.ts'

/** A cron job. `@Cron()` would fire in every replica; this fires in one of them. */
@Injectable()
export class Reports implements OnApplicationBootstrap {
  private readonly logger = new Logger('Reports')

  constructor(@Inject(NODE) private readonly node: Node) {}

  onApplicationBootstrap(): void {
    const schedule = coordinate(this.node).schedule('report', process.env.CRON ?? '* * * * *')
    schedule.subscribe(({ due }) => this.logger.log(`report for ${due.toISOString()}`))
  }
}
