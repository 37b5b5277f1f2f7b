/** What the programs need of a release. A bundle has its own RxJS, whose virtual time no other copy sees. */
export * as rx from 'rxjs'
export { TestScheduler } from 'rxjs/testing'
export { combine, defineMachine, partsOf } from 'rxraft'
export { connect } from 'rxraft/client'
export { serveWebSockets, tokenOf } from 'rxraft/client/websocket'
export * as jobs from 'rxraft/coordination'
export { sqlite } from 'rxraft/machine/sqlite'
export * as operators from 'rxraft/operators'
export { rowsOf, Table } from 'rxraft/table'
export {
  cluster,
  cuts,
  expectLeader,
  expectStream,
  network,
  productionCluster,
  slowDisks,
} from 'rxraft/testing'
export { latency } from 'rxraft/transport/memory'
