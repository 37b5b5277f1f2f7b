import type { Mutant } from './mutant.ts'
import { deposedLeaders, shortLogs, slowInstalls, tornInstalls } from './settings.ts'

const install = 'lib/protocol/snapshots/receive.ts'
const snapshot = 'lib/protocol/snapshots/take.ts'
const application = 'node/machines/reducer/application.ts'

/** Defects in snapshots: taking them, forgetting what they stand for, and installing them (§7). */
export const snapshots: readonly Mutant[] = [
  {
    name: 'compacted-before-durable',
    known: ['bug 27', 'F7'],
    defect: 'The log is shortened once the snapshot is given to the disk, not once it is durable.',
    file: snapshot,
    find: 'return requestDisk(update(turn, { snapshots: { writing: continued } }), {',
    replace: `const given = update(turn, { snapshots: { writing: continued } })
  return requestDisk(isLast ? completeSnapshot(given, meta) : given, {`,
  },
  {
    name: 'forgets-the-whole-log',
    known: ['bug 27'],
    defect: 'The disk is told to forget entries that come behind the snapshot.',
    file: snapshot,
    find: "{ type: 'forget', before }",
    replace: "{ type: 'forget', before: log.lastIndex + 1 }",
  },
  {
    name: 'snapshot-of-the-present-term',
    known: ['bug 27'],
    defect: 'A snapshot is marked with the term of the server instead of that of its last entry.',
    file: snapshot,
    find: 'writing.meta ?? { index, term, members',
    replace: 'writing.meta ?? { index, term: turn.state.term, members',
  },
  {
    name: 'newer-state-under-an-older-index',
    known: ['bug 62'],
    defect: 'A snapshot is marked with the entry before the last one that is in it.',
    file: 'operators/engine/effects/snapshots.ts',
    find: "type: 'captured', at, ...position, offset",
    replace: "type: 'captured', at, ...position, index: position.index - 1, offset",
  },
  {
    name: 'conflicting-log-kept',
    known: ['bug 12'],
    defect: 'A log that does not hold the last entry of an installed snapshot is kept.',
    file: install,
    find: 'if (termAt(log, meta.index) === meta.term) {',
    replace: 'if (log.lastIndex >= meta.index) {',
    setting: tornInstalls,
  },
  {
    name: 'conflicting-log-restored',
    known: ['bug 12', 'F7'],
    defect: 'After a crash between a snapshot and the reset that it needs, the old log is kept.',
    file: 'lib/protocol/restart.ts',
    find: 'termAt(log, snapshot.index) === snapshot.term ? log : emptyLog(snapshot)',
    replace: 'log.lastIndex >= snapshot.index ? log : emptyLog(snapshot)',
    setting: { spec: 'spec/lib/protocol/restore.spec.ts' },
  },
  {
    name: 'ballot-behind-the-snapshot',
    known: ['bug 7', 'F7'],
    defect: "A restarted server stays in a term before that of its snapshot's last entry.",
    file: 'lib/protocol/restart.ts',
    find: 'return snapshot.term > term ? setTermAndVote(restarted, snapshot.term, undefined) : restarted',
    replace: 'return restarted',
    setting: slowInstalls,
  },
  {
    name: 'entries-before-the-state',
    known: ['bug 30'],
    defect: 'Entries are applied while the machine still restores the snapshot before them.',
    file: 'lib/protocol/turn.ts',
    find: 'isPaused || ',
    replace: '',
  },
  {
    name: 'snapshot-acknowledged-early',
    known: ['bug 34', 'bug 60'],
    defect: 'A snapshot is acknowledged when all of it has arrived, before it is durable.',
    file: install,
    find: "return requestDisk(noted, { type: 'writeChunk', mark: meta, offset, bytes, isLast, checksum })",
    replace: `const given = requestDisk(noted, { type: 'writeChunk', mark: meta, offset, bytes, isLast, checksum })
  return isLast ? sendAfterSave(given, from, { type: 'appended', term, match: index }) : given`,
  },
  {
    name: 'piece-counts-as-the-whole',
    known: ['bug 63'],
    defect: 'A leader takes the acknowledgement of one chunk for that of the whole snapshot.',
    file: 'lib/protocol/snapshots/send.ts',
    find: 'return setSnapshotSend(turn, { ...progress, contact: turn.at }, sending)',
    replace:
      'return setSnapshotSend(turn, { ...progress, contact: turn.at, match: index, next: index + 1 }, sending)',
  },
  {
    name: 'installed-over-a-newer-state',
    known: ['bug 31'],
    defect: 'An installed snapshot becomes the state although the state is newer.',
    file: install,
    find: 'const isOld = snapshots.restoring === undefined && meta.index <= applyingIndex',
    replace: 'const isOld = false',
    setting: tornInstalls,
  },
  {
    name: 'old-state-shines-through',
    known: ['bug 31'],
    defect: 'The pieces of a snapshot are added to the state that was there before.',
    file: application,
    find: 'new Restoring(this.machine,',
    replace: 'new Restoring({ ...this.machine, initial: this.#state },',
  },
  {
    name: 'half-a-state-is-read',
    known: ['bug 23'],
    defect: 'Queries are answered from a snapshot of which not all has come.',
    file: application,
    find: 'if (!chunk.isLast) return',
    replace: '',
    setting: shortLogs,
  },
  {
    name: 'overtaken-as-superseded',
    known: ['bug 50', 'F42'],
    defect: 'A command that a snapshot may hold is reported as one that did not take effect.',
    file: 'node/calls/proposals/loggedProposals.ts',
    find: 'new Overtaken(i)',
    replace: 'new Superseded(i)',
    setting: deposedLeaders,
  },
  {
    name: 'lost-pieces-stay-lost',
    known: ['F4', 'bug 57'],
    defect: 'A chunk of a snapshot that is lost on its way is never sent again.',
    file: 'lib/protocol/leader.ts',
    find: 'round < sending.round + LOST_AFTER_HEARTBEATS',
    replace: 'round >= 0',
  },
  {
    name: 'at-the-edge-of-the-log',
    known: ['bug 47'],
    defect:
      'A follower that needs the last entry that is gone is sent entries instead of the snapshot.',
    file: 'lib/protocol/leader.ts',
    find: 'next <= state.log.base.index',
    replace: 'next < state.log.base.index',
  },
  {
    name: 'refused-for-ever',
    known: ['F18'],
    defect: 'A follower whose disk has refused a snapshot does not ask for it again.',
    file: install,
    find: `  const dropped = update(turn, { snapshots: { receiving: undefined } })
  if (receiving.term !== term) return dropped`,
    replace: `  const dropped = turn
  if (receiving.term >= 0) return dropped`,
    setting: shortLogs,
  },
  {
    name: 'bytes-of-an-empty-log',
    known: ['bug 52'],
    defect: 'What waits to be committed is counted in a log of which nothing stayed.',
    file: 'lib/protocol/log.ts',
    find: 'if (index >= log.lastIndex || log.length === 0) return 0',
    replace: 'if (index >= log.lastIndex || batchAt(log, 0)!.count === 0) return 0',
    setting: slowInstalls,
  },
]
