#!/usr/bin/env node
import { fileURLToPath } from 'node:url'

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)

// Older versions of Node.js cannot load the program, and would print a syntax error.
if (major > 20 || (major === 20 && minor >= 16)) {
  const { main } = await import('./main.ts')
  process.exitCode = await main(process.argv.slice(2), fileURLToPath(import.meta.url))
} else {
  const { node } = process.versions
  process.stderr.write(`rxraft needs Node.js 20.16 or later, but this is ${node}: update Node.js\n`)
  process.exitCode = 1
}
