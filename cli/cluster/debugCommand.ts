import { accessSync, constants, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { gzipSync } from 'node:zlib'
import type { Command } from 'commander'
import { packTar } from 'modern-tar'
import { debugFiles } from './debugFiles.ts'
import { MAX_TRACE_SECONDS, TRACE_SECONDS } from '../../extensions/admin/monitoring/debugRoutes.ts'
import { clientCommand, print, type ClientCommandOptions } from '../cliClient.ts'
import type { Io } from '../io.ts'
import { parseInteger, parseWith } from '../optionParsers.ts'
import { isOutput, writeTo } from '../streams.ts'
import { printable } from '../../extensions/admin/printable.ts'

export function addDebugCommand(program: Command, io: Io): void {
  const about = 'gather status, metrics, log, settings and a trace of all servers in a .tar.gz file'
  clientCommand(program, 'debug <file>', about)
    .option('--seconds <n>', 'length of the trace', parseWith(parseSeconds), TRACE_SECONDS)
    .action(async (file: string, options: ClientCommandOptions & { readonly seconds: number }) => {
      const { servers, seconds, credentials } = options
      checkTarget(file, io)
      io.err(`tracing for ${seconds} s\n`)
      const all = await debugFiles(servers, seconds, credentials)
      const found = all.filter((it) => 'bytes' in it)
      const missing = all.flatMap((it) =>
        'error' in it ? printable(`${it.name}: ${it.error}`) : [],
      )
      const report = missing.map((line) => `missing ${line}\n`).join('')
      io.err(report)
      if (found.length === 0) throw new Error('no server gave its status: nothing was written')
      const bytes = await archive([...found, { name: 'missing.txt', bytes: Buffer.from(report) }])
      checkTarget(file, io)
      await writeTo(file, io, (write) => write(bytes))
      if (isOutput(file, io)) return
      const files = found.map(({ name }) => name)
      print(io, options, { file, files, missing }, () => `wrote ${files.length} files to ${file}`)
    })
}

function parseSeconds(text: string): number {
  if (parseInteger(text) <= MAX_TRACE_SECONDS) return Number(text)
  throw new Error(`"${text}" should be at most ${MAX_TRACE_SECONDS}`)
}

/** Fails before the trace, which may catch a moment that does not come again. */
function checkTarget(file: string, io: Io): void {
  if (isOutput(file, io)) {
    if (io.isTerminal) throw new Error('standard output is a terminal: redirect it to a file')
    return
  }
  const found = statSync(file, { throwIfNoEntry: false })
  if (found?.isFile() || found?.isDirectory()) throw new Error(`${file} exists: name a new file`)
  accessSync(found ? file : dirname(file), constants.W_OK)
}

async function archive(files: readonly { name: string; bytes: Uint8Array }[]): Promise<Uint8Array> {
  const entries = files.map(({ name, bytes }) => ({
    header: { name: `rxraft-debug/${name}`, size: bytes.length },
    body: bytes,
  }))
  return gzipSync(await packTar(entries))
}
