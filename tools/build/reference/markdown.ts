export type Row = readonly string[]

export const code = (text: string): string => `\`${text}\``

export const table = (head: Row, rows: readonly Row[]): string =>
  [head, head.map(() => '-'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n')

/** Replaces what stands between `<!-- generated: WHAT -->` and `<!-- end -->`. */
export const fill = (page: string, render: (what: string) => string): string =>
  page.replace(
    /(<!-- generated: (.+?) -->)[^]*?<!-- end -->/g,
    (_, start: string, what: string) => `${start}\n\n${render(what)}\n\n<!-- end -->`,
  )
