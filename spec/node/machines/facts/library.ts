// What the journeys need of a release.
export { raft } from 'rxraft'
export { sqlite } from 'rxraft/machine/sqlite'
export { file } from 'rxraft/storage/file'
