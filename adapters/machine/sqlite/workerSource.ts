import { extname } from 'node:path'

/** The code that starts `worker.ts`. Bundlers get the whole program in its place: see `tools/build/inlineWorker.ts`. */
export function workerSource(entry: string): string {
  const program = new URL(`./sqlite/worker${extname(entry)}`, entry)
  // Importing the program also works under `--input-type`, which a worker inherits and refuses for a file.
  return `import(${JSON.stringify(program.href)})`
}
