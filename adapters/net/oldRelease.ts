/** The reason for refusing a release before 0.9. It is short, because a refused peer logs only 80 characters. */
export const tooOld = (who: string, release: string): string =>
  `${who} runs rxraft ${release} or earlier: upgrade it to 0.9 first`
