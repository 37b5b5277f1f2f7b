import { Inject, Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common'
import { Cluster } from './cluster.ts'

/** A cron job. `@Cron()` would fire in every replica; this fires in one of them. */
@Injectable()
export class Reports implements OnApplicationBootstrap {
  private readonly logger = new Logger('Reports')

  constructor(@Inject(Cluster) private readonly cluster: Cluster) {}

  onApplicationBootstrap(): void {
    const schedule = this.cluster.coordinator.schedule('report', process.env.CRON ?? '* * * * *')
    schedule.subscribe(({ due }) => this.logger.log(`report for ${due.toISOString()}`))
  }
}
