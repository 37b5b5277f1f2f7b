import { execFileSync } from 'node:child_process'

interface Handling {
  /** Gets the directory as `$0`, a copy from while it ran as `$0.earlier`, and one from before its last snapshot as `$1`. */
  readonly script: string
  readonly alsoWhileRunning?: true
}

/** Ordinary work on the files of a replica. It changes no data, so the replica must serve, and set nothing aside. */
export const HANDLINGS: Readonly<Record<string, Handling>> = {
  'copy-in-passes': {
    script: `mkdir "$0.copy" && for pass in "$1" "$0.earlier" "$0"
      do cp -a --remove-destination "$pass/." "$0.copy"; done && rm -r "$0" && mv "$0.copy" "$0"`,
  },
  'new-times': { script: 'touch -c "$0"/*', alsoWhileRunning: true },
  'copy-with-new-times': { script: 'cp -R "$0" "$0.copy" && rm -r "$0" && mv "$0.copy" "$0"' },
  'add-hard-links': { script: 'cp -al "$0" "$0.copy"', alsoWhileRunning: true },
  'move-by-hard-links': { script: 'mv "$0" "$0.first" && cp -al "$0.first" "$0"' },
  'link-to-directory': { script: 'mv "$0" "$0.real" && ln -s "$0.real" "$0"' },
  'links-to-files': { script: 'mv "$0" "$0.real" && mkdir "$0" && ln -s "$0.real"/* "$0"' },
}

export const handle = (name: string, directory: string, old: string): void =>
  void execFileSync('sh', ['-ec', HANDLINGS[name]!.script, directory, old])
