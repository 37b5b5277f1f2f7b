// Finds values that a parser would read otherwise than their writer meant.

const BACKSLASH = 'a backslash within double quotes, which begins an escape: write / in its place'

/** What is wrong with a value, given as it stands in its file. */
export function misreadingOf(written: string, isPath: boolean): string | undefined {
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
      : undefined
  return cause === undefined ? '' : ` (the line has ${cause})`
}

/** What is wrong with the value of an environment variable. */
export function misreadingOfVariable(text: string, isPath: boolean): string | undefined {
  // Node.js has decoded the variable already, and has replaced what is not UTF-8.
  if (text.includes('\ufffd')) return 'bytes that are no UTF-8: save the file as UTF-8'
  // `set` of Windows and Docker's `--env-file` keep the quotes of a value.
  return isPath && /^(["']).*\1$/.test(text)
    ? 'quotes, which would be a part of the path: remove them'
    : undefined
}
