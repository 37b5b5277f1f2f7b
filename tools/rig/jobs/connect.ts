import { connect } from 'rxraft/client'
import { coordinate } from 'rxraft/coordination'

/** Connects to a cluster of `startCluster`, with default settings. */
export function connectTo(address: string) {
  const client = connect({ cluster: 'jobs', servers: address.split(',') })
  return { shop: coordinate(client), close: () => client.close() }
}
