// The entry of 'rxraft/nest'. It uses the public package only: see `BOTH_FORMATS` in `tools/build/entries.ts`.

export {
  Consumer,
  Schedule,
  Worker,
  type ConsumerOptions,
  type ScheduledOptions,
} from './decorators.ts'
export { RaftExceptionFilter } from './exceptionFilter.ts'
export { InjectCoordinator, InjectNode, RAFT_COORDINATOR, RAFT_NODE } from './inject.ts'
export { RaftModule } from './module.ts'
export type {
  RaftModuleAsyncOptions,
  RaftModuleOptions,
  RaftOptionsFactory,
  RaftTestOptions,
  RaftThreadOptions,
  RaftWebSocketOptions,
  RaftWebSocketOptionsFactory,
} from './options.ts'
