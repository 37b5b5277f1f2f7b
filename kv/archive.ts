import { EMPTY, filter, map, type Observable } from 'rxjs'
import type { BackupOptions } from 'rxraft'
import { archive, type ArchivableNode } from 'rxraft/archive'
import { logLine, type LogLine } from '../extensions/admin/monitoring/logLine.ts'
import { formatBytes } from '../extensions/admin/overview/view/format.ts'
import { VERSION } from '../extensions/admin/version.ts'
import type { ServeOptions } from './serveOptions.ts'

/** Keeps the store's form of backups in the target of `--archive`. Throws `ConfigError`. */
export function archiveStore(node: ArchivableNode, options: ServeOptions): Observable<LogLine> {
  if (options.archive === undefined) return EMPTY
  const { target, ...times } = options.archive
  const store = { cluster: options.cluster, version: VERSION }
  const backup = (given?: BackupOptions) => node.backup({ ...given, store })
  return archive({ ...node, backup }, target, times).pipe(
    filter(({ kind }) => kind === 'backup'),
    map(({ index, bytes }) =>
      logLine(
        'backup-stored',
        `stored ${formatBytes(bytes)} up to index ${index} in ${target.name}`,
      ),
    ),
  )
}
