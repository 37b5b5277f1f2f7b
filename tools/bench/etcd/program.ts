import { execFile, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { TrafficResult, Traffic } from '../traffic.ts'

const run = promisify(execFile)

const SOURCE = fileURLToPath(new URL('load.go', import.meta.url))
/** Debian installs the sources of Go packages here. */
const GOPATH = '/usr/share/gocode'
const LIBRARY = join(GOPATH, 'src/go.etcd.io/etcd/clientv3')

/** Says why the Go client cannot be built here; `undefined` if it can. */
export function clientIsMissing(): string | undefined {
  if (spawnSync('go', ['version']).status === 0 && existsSync(LIBRARY)) return undefined
  return "etcd's client cannot be built (Debian: golang-go, golang-etcd-server-dev): etcd is left out"
}

/** Builds the Go client in this directory. */
export async function build(directory: string): Promise<string> {
  const program = join(directory, 'etcd-load')
  const env = { ...process.env, GO111MODULE: 'off', GOPATH, GOFLAGS: '' }
  await run('go', ['build', '-o', program, SOURCE], { env })
  return program
}

/** Runs the Go client for `seconds`. */
export async function drive(
  program: string,
  addresses: readonly string[],
  { kind, clients, bytes }: Traffic,
  seconds: number,
): Promise<TrafficResult> {
  const args = [
    `-endpoints=${addresses.join()}`,
    `-kind=${kind}`,
    `-clients=${clients}`,
    `-bytes=${bytes}`,
    `-duration=${seconds}s`,
  ]
  const { stdout } = await run(program, args)
  return JSON.parse(stdout) as TrafficResult
}

/** Writes every key once, so that every read finds a value. */
export async function fill(
  program: string,
  addresses: readonly string[],
  bytes: number,
): Promise<void> {
  const args = [`-endpoints=${addresses.join()}`, '-kind=fill', '-clients=64', `-bytes=${bytes}`]
  await run(program, args)
}
