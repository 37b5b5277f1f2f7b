/** What `clients.slow.spec.ts` needs of a release. */
export { raft } from 'rxraft'
export { connect } from 'rxraft/client'
export { serveClients } from 'rxraft/client/server'
