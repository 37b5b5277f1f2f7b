// Runs `rxraft serve` on a disk that is full or stalled while the file DATA.full or DATA.stalled exists.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { argv } from 'node:process'
import { setTimeout } from 'node:timers'
import threads from 'node:worker_threads'

const data = argv[argv.indexOf('--data') + 1]
const { write } = fs

fs.write = (...args) => {
  if (fs.existsSync(`${data}.full`)) {
    setTimeout(args.at(-1), 0, Object.assign(new Error('no space left'), { code: 'ENOSPC' }))
  } else if (fs.existsSync(`${data}.stalled`)) setTimeout(fs.write, 50, ...args)
  else write(...args)
}
// Without threads, the storage writes through this function.
threads.Worker = undefined
syncBuiltinESMExports()

await import(import.meta.resolve('../../../dist/kv/cli.js'))
