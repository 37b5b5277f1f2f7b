// A migration from a file is still a string of SQL. Comments in it carry the file's name, its down part, why it cannot
// run, and what earlier releases ran in its place.

const NAME = /^\/\* rxraft:file (.*?) \*\/ /
const REFUSAL = /^\/\* rxraft:file .*? \*\/ \/\* rxraft:refused (.*?) \*\/ /
const DOWN_LINE = '--rxraft:down '
const PRIOR_LINE = '\n--rxraft:prior '
const EARLIER_LINE = '\n--rxraft:earlier '

const comment = (kind: string, text: string): string =>
  `/* rxraft:${kind} ${text.replace(/[*\n\r]/g, '?')} */ `

/** For each line with a heading, whether it begins a down part. */
export type Headings = ReadonlyMap<number, boolean>

export interface Parts {
  readonly headings: Headings
  /** The first line, from 1, that may or may not begin a down part. */
  readonly unclear: number | undefined
}

/** Keeps the numbers of all lines. A refusal waits until the migration runs, because the data may have it already. */
export function migrationOf(
  name: string,
  text: string,
  headings: Headings,
  refusal?: string,
): string {
  let isDown = false
  const lines = text.split('\n').map((line, i) => {
    isDown = headings.get(i) ?? isDown
    return isDown ? DOWN_LINE + line : line
  })
  // The word gives the migration another hash, and stops every other reader of the text.
  const stop = refusal === undefined ? '' : `${comment('refused', refusal)}refused; `
  return comment('file', name) + stop + lines.join('\n')
}

export const fileOf = (migration: string): string | undefined => NAME.exec(migration)?.[1]

export const refusalOf = (migration: string): string | undefined => REFUSAL.exec(migration)?.[1]

/** Adds the texts of releases 0.4 and 0.3, where they differ. */
export function withOtherTexts(migration: string, prior: string, earlier: string): string {
  const lines = (text: string, start: string): string =>
    text === migration ? '' : `\n${text}`.replaceAll('\n', start)
  return migration + lines(prior, PRIOR_LINE) + lines(earlier, EARLIER_LINE)
}

/** The text that release 0.4 had. */
export function priorText(migration: string): string {
  const [present, ...lines] = migration.split(EARLIER_LINE)[0]!.split(PRIOR_LINE)
  return lines.length === 0 ? present! : lines.join('\n')
}

/** The text that release 0.3 had at this place of the list. */
export function earlierText(migration: string): string {
  const [present, ...lines] = migration.split(EARLIER_LINE)
  return lines.length === 0 ? present!.split(PRIOR_LINE)[0]! : lines.join('\n')
}

/** The text as release "0.2 with replicas" ran it. */
export const withDownPart = (migration: string): string =>
  earlierText(migration)
    .replace(NAME, '')
    .replace(new RegExp(`(^|\n)${DOWN_LINE}`, 'g'), '$1')
