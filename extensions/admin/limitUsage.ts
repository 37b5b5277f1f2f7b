/** Bytes of memory or of disk space that a server uses, and from how many on it is full. */
export interface Usage {
  readonly used: number
  readonly limit: number
  readonly isFull: boolean
}

/** What a server uses of its limits. `disk` is `null` if it has no limit. */
export interface LimitUsage {
  readonly memory: Usage
  readonly disk: Usage | null
}

/** The limits that an application enforces. */
export interface MeasuredLimits {
  usage(): LimitUsage
}
