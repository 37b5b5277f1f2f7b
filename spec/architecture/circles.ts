import { readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import ts from 'typescript'

export const FOLDERS = [
  'lib',
  'operators',
  'node',
  'adapters',
  'extensions',
  'kv',
  'cli',
  'tools',
  'examples',
  'spec',
]

/** Lists the TypeScript files of the project, with forward slashes. */
function projectFiles(): string[] {
  return FOLDERS.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !file.includes('node_modules'))
      .map((file) => posix.join(folder, file.replaceAll('\\', '/'))),
  )
}

/** The files that each file imports. */
export type ImportGraph = ReadonlyMap<string, readonly string[]>

/** Reads the imports of the whole project, types included. It only scans the files, which is fast. */
export function importGraph(): ImportGraph {
  const files = new Set(projectFiles())
  return new Map(
    [...files].map((path) => {
      const { importedFiles } = ts.preProcessFile(readFileSync(path, 'utf8'))
      const targets = importedFiles.map(({ fileName }) => posix.join(posix.dirname(path), fileName))
      return [path, targets.filter((target) => files.has(target))]
    }),
  )
}

/**
 * Finds files that import themselves by way of others. Returns the shortest circle through each of them,
 * unless it is part of one that was found before.
 */
export function circlesIn(graph: ImportGraph): readonly (readonly string[])[] {
  const circles: (readonly string[])[] = []
  const known = new Set<string>()
  for (const file of graph.keys()) {
    const circle = known.has(file) ? undefined : shortestCircle(graph, file)
    if (circle === undefined) continue
    circles.push(circle)
    for (const member of circle) known.add(member)
  }
  return circles
}

function shortestCircle(graph: ImportGraph, start: string): readonly string[] | undefined {
  const importers = new Map<string, string>()
  // A loop over an array also visits what is added to it.
  const reached = [start]
  for (const file of reached) {
    for (const imported of graph.get(file) ?? []) {
      if (imported === start) return [...pathTo(file, importers), start]
      if (importers.has(imported)) continue
      importers.set(imported, file)
      reached.push(imported)
    }
  }
  return undefined
}

function pathTo(end: string, importers: ReadonlyMap<string, string>): readonly string[] {
  const path: string[] = []
  for (let file: string | undefined = end; file !== undefined; file = importers.get(file)) {
    path.unshift(file)
  }
  return path
}
