const yes = (): true => true

/** The option `allow` of a spec that is not about permissions. */
export const ALLOW_ALL = { command: yes, query: yes, commits: yes, watch: yes }
