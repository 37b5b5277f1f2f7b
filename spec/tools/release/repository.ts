import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import { git } from '../../../tools/release/tree.ts'
import { removeDirectory } from '../../support/removeDirectory.ts'

/** The text of each file by its path, or `null` to delete it. */
export type Files = Readonly<Record<string, string | null>>

const AUTHOR = ['user.name=a', 'user.email=a@example.com', 'commit.gpgsign=false']

/** A git repository that lasts until the test ends. */
export class Repository {
  readonly parent = realpathSync(mkdtempSync(join(tmpdir(), 'rxraft-release-')))
  readonly root = join(this.parent, 'project')

  constructor() {
    onTestFinished(() => removeDirectory(this.parent))
    git(this.parent, 'init', this.root)
  }

  write(files: Files): void {
    for (const [file, text] of Object.entries(files)) {
      const path = join(this.root, file)
      mkdirSync(dirname(path), { recursive: true })
      if (text === null) rmSync(path)
      else writeFileSync(path, text)
    }
  }

  commit(files: Files): void {
    this.write(files)
    git(this.root, 'add', '--all')
    git(this.root, ...AUTHOR.flatMap((it) => ['-c', it]), 'commit', '--allow-empty', '-m', 'change')
  }
}
