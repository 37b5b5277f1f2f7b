import type { ClusterView } from '../overview/view.ts'
import { shortId } from '../overview/view/format.ts'
import { pageAt, type Page } from './route.ts'
import type { Visitor } from './types.ts'

interface TopBarProps {
  readonly pages: readonly Page[]
  /** `undefined` before a server has answered. */
  readonly view?: ClusterView
  readonly visitor?: Visitor | undefined
  /** `undefined` without a token. */
  readonly signOut?: (() => void) | undefined
}

const RIGHTS: Readonly<Record<Visitor['role'], string>> = {
  admin: 'You are an admin.',
  write: 'You may change data, not the cluster.',
  read: 'You may look, not change.',
}

export function TopBar({ pages, view, visitor, signOut }: TopBarProps) {
  const route = pageAt(location.hash, pages)?.name ?? 'cluster'
  const link = (to: string, text: string) => (
    <a class="tab" href={`#${to}`} aria-current={route === to ? 'page' : undefined}>
      {text}
    </a>
  )
  return (
    <header class="top content">
      <Mark />
      <span class="name">{view?.cluster ?? 'rxraft'}</span>
      <nav>
        {link('cluster', 'Cluster')}
        {pages.map(({ name, title }) => link(name, title))}
      </nav>
      {view?.isStale === false && visitor && (
        <span class="second">
          Served by {shortId(view.servedBy)}. {RIGHTS[visitor.role]}
        </span>
      )}
      {signOut && (
        <button class="link" onClick={signOut}>
          Sign out
        </button>
      )}
    </header>
  )
}

/** Two marbles that agree, and one that may fail. */
function Mark() {
  return (
    <svg class="mark" width="42" height="14" viewBox="0 0 42 14" aria-hidden="true">
      <path d="M7 7h14" stroke-width="5" />
      <circle cx="7" cy="7" r="5.6" />
      <circle cx="21" cy="7" r="5.6" />
      <circle fill="none" cx="35" cy="7" r="5.6" />
    </svg>
  )
}
