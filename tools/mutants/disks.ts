import type { Mutant } from './mutant.ts'

const END = { spec: 'spec/adapters/storage/file.end.spec.ts' }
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
    name: 'log-end-stands-still',
    known: [],
    defect: 'The end of a log moves only with a new segment.',
    file: 'adapters/storage/file/log/logWriter.ts',
    find: 'this.#endFile.note(this.#logEnd)',
    replace: '',
    setting: END,
  },
  {
    name: 'log-end-unsynced',
    known: [],
    defect: 'After a power cut, the end of a log does not name its newest segment.',
    file: 'adapters/storage/file/log/logWriter.ts',
    find: 'await this.#endFile.save(this.#logEnd)',
    replace: '',
    setting: END,
  },
  {
    name: 'bookmark-not-awaited',
    known: [],
    defect: 'A caller gets a result before the operating system has the bookmark.',
    file: 'adapters/disk/thread.ts',
    find: 'worker.postMessage([name, args, ticket])',
    replace: 'return worker.postMessage([name, args, ticket]), true',
    setting: THREAD,
  },
]
