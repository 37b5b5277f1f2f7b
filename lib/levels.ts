/**
 * A cluster has a level, which never falls. A release that lacks the level stops, so all servers that apply an entry
 * have the same rules and formats for it. docs/internals/levels.md explains how a cluster gets its level.
 */

/** The level from which each rule or format counts. All changes between two releases share one level. */
const LEVELS = {
  // Release 101af34.
  stamps: 1,
  hashesInUpgrades: 1,
  // Release 0.3.
  exactSqlRules: 2,
  upgradeRequests: 2,
  // The next release.
  levelInFirstEntry: 3,
  disguisedSqlNames: 3,
} as const

/** The highest level of this release. */
export const LATEST_LEVEL: number = /* @__PURE__ */ Math.max(...Object.values(LEVELS))

/** Whether a cluster at this level, or a server whose highest level it is, has a rule or format. */
export const allows = (level: number, feature: keyof typeof LEVELS): boolean =>
  level >= LEVELS[feature]
