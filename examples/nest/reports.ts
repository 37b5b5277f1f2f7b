import { Injectable, Logger } from '@nestjs/common'
import type { Firing } from 'rxraft/coordination'
import { Schedule } from 'rxraft/nest'

@Injectable()
export class Reports {
  private readonly logger = new Logger('Reports')

  /** `@Cron()` would fire in every replica; this fires in one of them. */
  @Schedule('report', process.env.CRON ?? '* * * * *')
  send({ due }: Firing): void {
    this.logger.log(`report for ${due.toISOString()}`)
  }
}
