import type { Batch } from '../batch.ts'
import { controlIn } from './control.ts'

/**
 * A check is an empty entry at which the servers take a manifest of their states, for one that starts. Unlike a barrier it
 * reads no rows, and earlier releases ignore it.
 */

export const encodeCheck = (): Uint8Array => new TextEncoder().encode('{"check":true}')

export const isCheck = (batch: Batch): boolean => controlIn(batch) === 'check'
