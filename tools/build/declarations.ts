import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { LIBRARY } from './entries.ts'

const FOLDER = 'coverage/declarations'

/** The declaration of each entry point, for tsup to bundle. From sources, it would start a compiler for each folder. */
export const DECLARATIONS = Object.fromEntries(
  Object.entries(LIBRARY).map(([name, file]) => [name, `${FOLDER}/${file.replace(/ts$/, 'd.ts')}`]),
)

const PROJECT = {
  extends: '../../tsconfig.json',
  include: [],
  files: Object.values(LIBRARY).map((file) => `../../${file}`),
  compilerOptions: {
    noEmit: false,
    // `npm run typecheck` checks the types.
    noCheck: true,
    declaration: true,
    emitDeclarationOnly: true,
    rootDir: '../..',
    outDir: '.',
  },
}

/** Writes a declaration for each source, in one run of the compiler. */
export function writeDeclarations(): void {
  rmSync(FOLDER, { recursive: true, force: true })
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(`${FOLDER}/emit.json`, JSON.stringify(PROJECT))
  const args = ['node_modules/typescript7/bin/tsc', '-p', `${FOLDER}/emit.json`]
  execFileSync(process.execPath, args, { stdio: 'inherit' })
}
