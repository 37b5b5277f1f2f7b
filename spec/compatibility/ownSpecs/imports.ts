import { readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'

/** The folders of the product. */
export const PRODUCT = ['lib', 'operators', 'node', 'adapters', 'extensions', 'kv']

const IMPORT = /^(?:import|export) (\{[^}]*\}|\* as \w+) from '(\.[^']+)'/gm

/** The sources in a folder of a checkout, as paths from its root. */
export const sourcesIn = (root: string, folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => posix.join(folder, file))
    .sort()

/** The values that a file takes from the product by a relative path. A whole module has the name `*`. */
export const importsOf = (root: string, file: string): { name: string; from: string }[] =>
  [...readFileSync(join(root, file), 'utf8').matchAll(IMPORT)]
    .flatMap(([, names, path]) =>
      (names!.match(/[\w*][\w$ ]*/g) ?? [])
        .filter((name) => !name.startsWith('type '))
        .map((name) => ({ name: name.split(' ')[0]!, from: posix.join(file, '..', path!) })),
    )
    .filter(({ from }) => PRODUCT.includes(from.split('/')[0]!))
