// What a client with queues needs, for bundles with earlier releases.
export { connect } from 'rxraft/client'
export { coordinate } from 'rxraft/coordination'
