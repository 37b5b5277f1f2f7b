import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  unlinkSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'

/**
 * Makes `npm install --global git+…` work. npm links the global folder of such a package to a temporary
 * clone, unpacks the package through the link, and deletes the clone
 * (https://github.com/npm/cli/issues/6984). This function replaces the link by an empty folder, and returns
 * its path. It returns nothing for other installations.
 */
export function unlinkGlobal(clone = process.cwd(), env = process.env) {
  const isTemporary = basename(dirname(clone)) === 'tmp' && basename(clone).startsWith('git-clone')
  if (!isTemporary || env.npm_config_global !== 'true') return
  const prefix = env.npm_config_global_prefix ?? env.npm_config_prefix
  const folders = [join(prefix, 'lib/node_modules/rxraft'), join(prefix, 'node_modules/rxraft')]
  for (const folder of folders.filter((it) => lstatSync(it, { throwIfNoEntry: false }))) {
    if (!lstatSync(folder).isSymbolicLink() || realpathSync(folder) !== realpathSync(clone))
      continue
    unlinkSync(folder)
    mkdirSync(folder, { recursive: true })
    return folder
  }
}

/** Restores the packages that npm had installed in the global folder before it made the link. */
export function copyDependencies(folder, clone = process.cwd()) {
  for (const path of productionPackages(clone)) {
    cpSync(join(clone, path), join(folder, path), { recursive: true, verbatimSymlinks: true })
  }
}

/** The folders of the dependencies, and of RxJS: the lock file lists this peer as a tool for development. */
function productionPackages(clone) {
  const { packages } = JSON.parse(readFileSync(join(clone, 'package-lock.json'), 'utf8'))
  const paths = Object.keys(packages).filter((path) => path !== '' && !packages[path].dev)
  return [...paths, 'node_modules/rxjs', 'node_modules/tslib'].filter((path) =>
    existsSync(join(clone, path)),
  )
}
