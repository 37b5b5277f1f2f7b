// A default timeout does not count the time in which a client's slow link makes progress. Coordination and the store
// have defaults of their own, which span several calls.

/** Marks the options of a client's call whose `timeout` the user has not chosen. */
export const IS_DEFAULT_TIMEOUT: unique symbol = Symbol.for('rxraft.isDefaultTimeout')

/** By the boundary of a client: returns all milliseconds so far in which its link was the cause of waiting. */
export const linkDelays = /* @__PURE__ */ new WeakMap<object, () => number>()
