// Finds values that a parser would read otherwise than their writer meant.

const NO_UTF_8 = 'bytes that are no UTF-8: save the file as UTF-8'

const BACKSLASH = 'a backslash within double quotes, which begins an escape: write / in its place'

/** What is wrong with a value, given as it stands in its file. */
export function misreadingOf(written: string, isPath: boolean): string | undefined {
  if (written.includes('\ufffd')) return NO_UTF_8
  return isPath && written.startsWith('"') && hasLoneBackslash(written) ? BACKSLASH : undefined
}

/** Programs that write JSON use the other escapes in paths. */
const hasLoneBackslash = (written: string): boolean =>
  written.replace(/\\([\\/"\n]|u[\da-f]{4})/gi, '').includes('\\')

/** The likely cause of a syntax error in this line, which an editor does not show. */
export function syntaxHint(line: string): string {
  const cause = line.includes('\u00a0')
    ? 'a no-break space'
    : /".*[^\\]\\[^\\]/.test(line)
      ? BACKSLASH
      : misreadingOf(line, false)
  return cause === undefined ? '' : ` (the line has ${cause})`
}

/** `set` of Windows and Docker's `--env-file` keep the quotes of a value. */
export const misreadingOfVariable = (text: string, isPath: boolean): string | undefined =>
  isPath && /^(["']).*\1$/.test(text)
    ? 'quotes, which would be a part of the path: remove them'
    : misreadingOf(text, false)
