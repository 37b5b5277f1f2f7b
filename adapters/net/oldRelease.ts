/** The reason for refusing a peer, a client or a server that has shown a release before 0.9. */
export const tooOld = (who: string, release: string): string =>
  `${who} runs rxraft ${release} or earlier, which cannot work with this release: upgrade it to 0.9 first`
