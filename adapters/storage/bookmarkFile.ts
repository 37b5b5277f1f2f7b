import { defer, tap } from 'rxjs'
import { CorruptLog } from '../../lib/protocol/errors.ts'
import type { Loaded } from '../../lib/protocol/storage.ts'
import type {
  Bookmarked,
  BookmarkPlace,
  Described,
  Levelled,
  Storage,
} from '../../lib/types/adapterTypes.ts'
import { callHere, hasFiles, type Caller } from '../disk/calls.ts'
import { Lateness } from '../disk/lateness.ts'
import { NoteFile } from '../disk/noteFile.ts'
import { BOOKMARK_FILE, findLostEntries, lineOf, textOf } from './bookmarkLine.ts'
import { pipeable } from './pipeable.ts'
import { mentionReplaced, writeReplaced } from './replacedStates.ts'

interface Options extends Described, Levelled {
  readonly suffix?: string
  /** Syncs the file once a second. Default: nobody does. */
  readonly syncer?: Caller | undefined
  /** The length of the chunks that the storage reads. Default 256 KiB. */
  readonly readBytes?: number
}

/**
 * Keeps the node's bookmark in a file of its own, which earlier versions ignore. A write reaches the operating system at once,
 * so it survives the end of the process without a sync. If it does not, the node puts its bookmark into a save.
 */
export function withBookmarkFile(
  storage: Storage,
  directory: () => string,
  { suffix = '', syncer, readBytes, ...abilities }: Options,
): Storage & Bookmarked & Described {
  // `level()` also runs in browsers.
  if (!hasFiles()) return storage
  let place: BookmarkPlace | undefined
  const withFile: Storage = (request$) =>
    defer(() => {
      const disk = new Lateness()
      let file: NoteFile | undefined
      const open = (loaded: Loaded): void => {
        const path = `${directory()}/${BOOKMARK_FILE}${suffix}`
        const content = callHere('readFile', [path]) as Buffer | undefined
        const text = textOf(content?.toString() ?? '')
        const loss = findLostEntries(text, loaded)
        if (loss !== undefined) throw new CorruptLog(directory(), 0, loss, remedyFor(path))
        const opened = (file = new NoteFile(path, syncer, disk))
        place = {
          text,
          directory: directory(),
          write: (text) => opened.write(lineOf(text)),
          close: () => void opened.close(),
        }
      }
      return request$.pipe(
        tap(({ type }) => type === 'save' && disk.onWrite()),
        storage,
        tap({
          next: (event) => {
            if (event.type === 'saved') disk.onWritten()
            // Only a storage that has loaded its log owns the directory.
            else if (event.type === 'restored') open(event)
          },
          finalize: () => {
            disk.stop()
            void file?.close()
          },
        }),
        mentionReplaced(directory),
      )
    })
  const all = {
    ...abilities,
    openBookmark: () => place,
    keepReplaced: (backup: AsyncIterable<Uint8Array>) => writeReplaced(directory(), backup),
  }
  return pipeable(withFile, all, { readBytes })
}

const remedyFor = (bookmark: string): string =>
  "The log lacks its latest writes, as a copy of a running server's files does. Copy the stopped original again with " +
  `'rsync -a --checksum --delete'. If it is gone and the cluster has no other server, delete ${bookmark} to start without those writes`
