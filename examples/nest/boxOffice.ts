import { Controller, Get, Logger } from '@nestjs/common'
import type { Job } from 'rxraft/coordination'
import { InjectNode, Worker } from 'rxraft/nest'
import { proposeWhenDue } from 'rxraft/operators'
import type { ReplicaOf } from 'rxraft/replica'
import type { machine, Ticket } from './machine.ts'

@Controller('api')
export class BoxOffice {
  constructor(@InjectNode() private readonly node: ReplicaOf<typeof machine>) {}

  /** Every replica subscribes, and the leader ends the holds. The stream completes with the node. */
  onApplicationBootstrap(): void {
    const nextExpiry$ = this.node.liveQuery({ type: 'nextExpiry' })
    nextExpiry$.pipe(proposeWhenDue(this.node, { type: 'expire' })).subscribe()
  }

  @Worker('tickets')
  async mail({ value: { seat, user } }: Job<Ticket>): Promise<void> {
    Logger.log(`a ticket for ${seat} goes to ${user}`, 'BoxOffice') // Send your mail here.
    await this.node.apply({ type: 'markMailed', seat, user })
  }

  @Get('free')
  countFreeSeats(): Promise<number> {
    return this.node.read({ type: 'free' })
  }
}
