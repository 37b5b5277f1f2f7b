// What a server of an application needs, for bundles with earlier releases.
export { raft } from 'rxraft'
export { file } from 'rxraft/storage/file'
export { tcp } from 'rxraft/transport/tcp'
