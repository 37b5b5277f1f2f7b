import type { Mutant } from './mutant.ts'

const END = { spec: 'spec/adapters/storage/file.end.spec.ts' }
const BOOKMARK = { spec: 'spec/adapters/storage/bookmarkFile.spec.ts' }
const THREAD = { spec: 'spec/adapters/disk/thread.spec.ts' }

/** Defects in the door to the disk, and in the proof of where a log ends. */
export const disks: readonly Mutant[] = [
  {
    name: 'log-end-unchecked',
    known: [],
    defect: 'A log without its newest segment opens as a shorter log.',
    file: 'adapters/storage/file/log/readLog.ts',
    find: 'if (end !== undefined) checkEnd(directory, reader, end)',
    replace: '',
    setting: END,
  },
  {
    name: 'look-blocks-on-slow-disk',
    known: [],
    defect: "The main thread looks for the log's file on a slow disk too.",
    file: 'adapters/storage/missingLog.ts',
    find: 'now - begun <= SLOW_MS',
    replace: 'true',
    setting: { spec: 'spec/adapters/storage/missingLog.spec.ts' },
  },
  {
    name: 'log-end-stands-still',
    known: [],
    defect: 'The end of a log moves only with a new segment.',
    file: 'adapters/storage/file/log/logWriter.ts',
    find: 'onAppended, end)',
    replace: 'onAppended)',
    setting: END,
  },
  {
    name: 'log-end-unsynced',
    known: [],
    defect: 'After a power cut, the end of a log does not name its newest segment.',
    file: 'adapters/storage/file/log/logWriter.ts',
    find: 'await this.#endFile.save(this.#endAt(this.#sequence))',
    replace: '',
    setting: END,
  },
  {
    name: 'log-end-ahead',
    known: [],
    defect: 'The end of a log names a record of which only a part is written.',
    file: 'adapters/disk/threadProgram.ts',
    find: ' && result === followUp.after',
    replace: '',
    setting: THREAD,
  },
  {
    name: 'log-end-ahead-in-mailbox',
    known: [],
    defect: 'The same for an append in the mailbox.',
    file: 'adapters/disk/threadProgram.ts',
    find: 'if (written === after) ',
    replace: '',
    setting: THREAD,
  },
  {
    name: 'mailbox-overwritten',
    known: [],
    defect: 'An append takes the mailbox while the thread has not read the one before.',
    file: 'adapters/disk/threadProgram.ts',
    find: 'isFree && followUp',
    replace: 'followUp',
    setting: THREAD,
  },
  {
    name: 'bookmark-not-awaited',
    known: [],
    defect: 'A caller gets a result before the operating system has the bookmark.',
    file: 'adapters/disk/noteFile.ts',
    find: 'if (this.#catchingUp === undefined && !this.#isLateAt(now)) return this.#writeHere(now)',
    replace: '',
    setting: BOOKMARK,
  },
  {
    name: 'bookmark-blocks-on-a-late-disk',
    known: [],
    defect: 'The main thread writes to a disk that is known to hang.',
    file: 'adapters/disk/noteFile.ts',
    find: 'this.disk.isLate || ',
    replace: '',
    setting: BOOKMARK,
  },
  {
    name: 'blocked-loop-is-a-late-disk',
    known: [],
    defect: 'After a blocked event loop, results leave before their bookmark on a sound disk.',
    file: 'adapters/disk/lateness.ts',
    find: '(this.#timer = setTimeout(() => this.#decide()))',
    replace: 'this.#decide()',
    setting: BOOKMARK,
  },
]
