import type { FunctionComponent } from 'preact'
import type { PageProps } from './types.ts'

/** A page beside that of the cluster. */
export interface Page {
  /** Its address is `#name`. What follows `#name/` belongs to the page. */
  readonly name: string
  readonly title: string
  readonly Content: FunctionComponent<PageProps>
  /** What the page of the cluster shows of it, below the headline. */
  readonly Notice?: FunctionComponent<PageProps>
  /** Default: always. */
  readonly isShown?: (view: PageProps['view'] | undefined) => boolean
}

export const pageAt = (hash: string, pages: readonly Page[]): Page | undefined =>
  pages.find(({ name }) => hash.split('/')[0] === `#${name}`)
