/** The colours of the dashboard. Term 0 has had no leader, and gets none. */
export const termColor = (term: number): string =>
  term === 0 ? 'var(--ink2)' : `var(--term${(term - 1) % 3})`
