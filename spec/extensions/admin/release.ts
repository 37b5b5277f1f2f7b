// One bundle of a release has all three, so that its `admin()` knows the errors of its node.

export * as engine from 'rxraft'
export * as parts from 'rxraft/coordination'
export { admin } from 'rxraft/admin'
