// Prints why `startThread` refuses, and follows its advice.
import process from 'node:process'
import { URL } from 'node:url'
import { replica } from 'rxraft/replica'
import { startThread } from 'rxraft/thread'

await startThread(new URL(import.meta.url)).catch((error) => console.log(String(error)))
const machine = { initial: 0, apply: (count, by) => [count + by, count + by] }
const node = await replica({ machine, directory: process.argv[2], log: false })
console.log(`counted to ${await node.apply(1)}`)
await node.leave()
