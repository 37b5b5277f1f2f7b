// The sidebar has every page of `docs`, under its own title.

import type { Files } from './pages.ts'

/** Folders of `docs` and their pages, in reading order. Others follow in the order of the alphabet. */
const ORDER: Readonly<Record<string, string>> = {
  guide:
    'getting-started concepts commands state-machines time-and-random combining snapshots streams live-views projections outbox reads retries playground maturity hosting replicas processes lifecycle scaling deploying migrating-state divergence nest nest-schedule clients browser threads tools hot-reload raft adapters custom-storage custom-transport',
  'guide/coordination':
    'queues workers failures deduplication order states cleanup heavy-jobs schedules stored-schedules locks leaders limits shared semantics migration',
  'guide/tables': 'tables pagination changes expiry',
  'guide/sqlite': 'sqlite drizzle jobs import worker',
  'guide/testing': 'testing faults promises machines',
  'guide/recipes': 'live-page socket-io expiring sessions cache rate-limit node-cron nest',
  operate:
    'admin dashboard monitoring troubleshooting backups containers security members upgrades jobs tracing leadership performance limits',
  store:
    'configuration systemd containers security jobs monitoring limits members backups troubleshooting',
  reference:
    'exports node options machines replicas deploy-checks tables sqlite coordination errors command-line http-api metrics log-events runtimes threads storage fixed-members older-releases',
  internals: 'architecture vocabulary laws',
}

/** A folder's name in the sidebar, unless that is its own. */
const NAMES: Readonly<Record<string, string>> = {
  'guide/coordination': 'Jobs and locks',
  operate: 'Operate an application',
  store: 'Key-value store',
  'guide/sqlite': 'SQLite',
}

export interface Link {
  readonly text: string
  readonly link: string
}

export interface Group {
  readonly text: string
  readonly collapsed: boolean
  readonly items: readonly Link[]
}

/** Returns one group for each folder of `docs`. */
export function sidebarOf(files: Files): Group[] {
  const pages = [...files]
    .map(([path, text]) => ({ path, text: String(text) }))
    .filter(({ path, text }) => /^docs\/.*\.md$/.test(path) && !text.includes('\nsearch: false\n'))
  const folders = [...new Set(pages.map(({ path }) => folderOf(path)))]
  return sorted(folders, Object.keys(ORDER), (folder) => folder).map((folder) => ({
    text:
      NAMES[folder] ??
      (folder || 'more').replace(/.*\//, '').replace(/^./, (first) => first.toUpperCase()),
    // VitePress opens the group of the present page.
    collapsed: true,
    items: sorted(
      pages.filter(({ path }) => folderOf(path) === folder),
      ['index', ...(ORDER[folder]?.split(' ') ?? [])],
      ({ path }) => path.replace(/.*\/|\.md$/g, ''),
    ).map(({ path, text }) => ({ text: titleOf(text) ?? path, link: `/${path}` })),
  }))
}

/** A folder that `ORDER` does not name belongs to the one above it. `a/b.md` belongs to the folder `a/b`, if that is named. */
function folderOf(path: string): string {
  const name = path.replace(/^docs\/|\.md$/g, '')
  if (name in ORDER) return name
  const folders = path.split('/').slice(1, -1)
  return folders.join('/') in ORDER ? folders.join('/') : (folders[0] ?? '')
}

/** VitePress reads the text of a link as HTML. */
const titleOf = (text: string): string | undefined =>
  /^# (.*)$/m.exec(text)?.[1]?.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;')

function sorted<T>(
  items: readonly T[],
  order: readonly string[],
  nameOf: (item: T) => string,
): T[] {
  const rank = (item: T) =>
    order.includes(nameOf(item)) ? order.indexOf(nameOf(item)) : order.length
  return items.toSorted((a, b) => rank(a) - rank(b) || nameOf(a).localeCompare(nameOf(b), 'en'))
}
