import { defer, tap } from 'rxjs'
import type { Bookmarked, BookmarkPlace, Storage } from '../../lib/types/adapterTypes.ts'
import { callHere, hasFiles, type Caller } from '../disk/calls.ts'
import { Lateness } from '../disk/lateness.ts'
import { NoteFile } from '../disk/noteFile.ts'
import { writeReplaced } from './replacedStates.ts'

interface Options {
  readonly suffix?: string
  /** Syncs the file once a second. Default: nobody does. */
  readonly syncer?: Caller | undefined
}

/**
 * Keeps the node's bookmark in a file of its own, which earlier versions ignore. A write reaches the operating system at once,
 * so it survives the end of the process without a sync. If it does not, the node puts its bookmark into a save.
 */
export function withBookmarkFile(
  storage: Storage,
  directory: () => string,
  { suffix = '', syncer }: Options,
): Storage & Bookmarked {
  // `level()` also runs in browsers.
  if (!hasFiles()) return storage
  let place: BookmarkPlace | undefined
  const withFile: Storage = (request$) =>
    defer(() => {
      const disk = new Lateness()
      let file: NoteFile | undefined
      const open = (): void => {
        const path = `${directory()}/bookmark${suffix}`
        const content = callHere('readFile', [path]) as Buffer | undefined
        const opened = (file = new NoteFile(path, syncer, disk))
        place = {
          text: textOf(content?.toString() ?? ''),
          directory: directory(),
          write: (text) => opened.write(lineOf(text)),
          close: () => void opened.close(),
        }
      }
      return request$.pipe(
        tap(({ type }) => type === 'save' && disk.onWrite()),
        storage,
        tap({
          next: ({ type }) => {
            if (type === 'saved') disk.onWritten()
            // Only a storage that has loaded its log owns the directory.
            else if (type === 'restored') open()
          },
          finalize: () => {
            disk.stop()
            void file?.close()
          },
        }),
      )
    })
  return Object.assign(withFile, {
    openBookmark: () => place,
    keepReplaced: (backup: AsyncIterable<Uint8Array>) => writeReplaced(directory(), backup),
  })
}

/** Its checksum takes a text, which saves each commit a buffer. */
const zlib = globalThis.process?.getBuiltinModule?.('node:zlib')

const lineOf = (text: string): string => `${zlib.crc32(text)} ${text}\n`

/** The rest of a longer bookmark may follow the line. */
function textOf(content: string): string | undefined {
  const [line = ''] = content.split('\n')
  const text = line.slice(line.indexOf(' ') + 1)
  return text !== '' && lineOf(text) === `${line}\n` ? text : undefined
}
