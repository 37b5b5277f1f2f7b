// What a server with files needs, for bundles with earlier releases.
export { raft } from 'rxraft'
export { file } from 'rxraft/storage/file'
