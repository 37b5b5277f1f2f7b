import { Observable } from 'rxjs'
import type { DiskEvent } from '../../../../lib/protocol/storage.ts'
import type { Storage } from '../../../../lib/types/adapterTypes.ts'

/** Tells the laws how other processes open a storage. */
export interface StorageModule {
  /**
   * Path or URL of a module that exports `createStorage(directory)`. The directory is new for each law. Storages with
   * the same directory must use the same data.
   */
  readonly module: string | URL
  /** Flags for Node.js, such as `['--import', 'tsx']`. Default: none. */
  readonly execArgv?: readonly string[]
}

/** A process that runs storages for this one. */
export interface OtherProcess {
  /** Each subscription creates a storage in the process, which lasts until it errors or the process is killed. */
  readonly storage: Storage
  readonly kill: () => Promise<void>
}

type Reply = { readonly id: number; readonly event?: DiskEvent; readonly error?: string }

const PROGRAM = `
const [url, directory] = process.argv.slice(1)
const paths = [require('node:url').fileURLToPath(new URL('.', url)), process.cwd()]
const { Subject } = require(require.resolve('rxjs', { paths }))
const requests = []
process.on('disconnect', () => process.exit())
import(url).then(({ createStorage }) => {
  if (typeof createStorage !== 'function') throw new Error(url + ' must export createStorage(directory)')
  process.on('message', async ({ id, request }) => {
    if (request !== undefined) return requests[id].next(request)
    const error = (error) => process.send({ id, error: String(error) })
    try {
      const storage = await createStorage(directory)
      storage((requests[id] = new Subject())).subscribe({ next: (event) => process.send({ id, event }), error })
    } catch (thrown) {
      error(thrown)
    }
  })
  process.send({})
})`

/** Resolves when the process has loaded the module. Send requests only after `restored`. */
export async function startProcess(
  { module, execArgv = [] }: StorageModule,
  directory: string,
): Promise<OtherProcess> {
  const { pathToFileURL } = process.getBuiltinModule('node:url')
  const url = String(module).startsWith('file:') ? module : pathToFileURL(String(module))
  const child = process
    .getBuiltinModule('node:child_process')
    .spawn(process.execPath, [...execArgv, '-e', PROGRAM, String(url), directory], {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      serialization: 'advanced',
    })
  let output = ''
  child.stderr!.on('data', (chunk) => (output += String(chunk)))
  const ended = new Promise<Error>((resolve) => {
    child.on('error', resolve)
    child.on('close', () => resolve(new Error(`the process of the storage ended: ${output}`)))
  })
  await new Promise((resolve, reject) => {
    child.once('message', resolve)
    void ended.then(reject)
  })
  let count = 0
  const storage: Storage = (request$) =>
    new Observable((subscriber) => {
      const id = count++
      const onReply = ({ id: to, event, error }: Reply): void => {
        if (to !== id) return
        if (event === undefined) subscriber.error(new Error(error))
        else subscriber.next(event)
      }
      child.on('message', onReply).send({ id })
      subscriber.add(() => child.off('message', onReply))
      void ended.then((error) => subscriber.error(error))
      return request$.subscribe((request) => child.send({ id, request }))
    })
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await ended
  }
  return { storage, kill }
}
