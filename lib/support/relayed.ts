/** The key in the options of `node.submit` that marks an ordered command of a client, which a follower forwards. */
export const RELAYED = /* @__PURE__ */ Symbol.for('rxraft.relayed')

export interface Relaying {
  readonly [RELAYED]?: boolean
}
