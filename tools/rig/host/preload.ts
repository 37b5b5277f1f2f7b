/** Each process and thread of a test run loads this first, and so follows the host's clock. */
import { existsSync, openSync } from 'node:fs'
import { follow } from './clock.ts'
import { discount, isNode, time } from './time.ts'

const { HOST_CLOCK, HOST_CLOCK_SINCE } = process.env

// A program in a mount namespace of its own may not see the file.
if (isNode && HOST_CLOCK && existsSync(HOST_CLOCK)) {
  discount(follow(openSync(HOST_CLOCK, 'r')))
  time.since = HOST_CLOCK_SINCE ? Number(HOST_CLOCK_SINCE) : time.lost()
}
