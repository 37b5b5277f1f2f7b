import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { build, clientIsMissing, drive, fill } from './etcd/program.ts'
import { etcd as servers, etcdIsMissing } from './stores/etcd.ts'
import type { MeasuredStore } from './traffic.ts'

/** Says why etcd cannot be measured here; `undefined` if it can. */
export const etcdIsAbsent = (): string | undefined => etcdIsMissing() ?? clientIsMissing()

/** Starts three etcd servers on loopback, and a small Go program as their clients. */
export async function etcd(directory: string): Promise<MeasuredStore> {
  const home = mkdtempSync(join(directory, 'etcd-load-'))
  const clear = (): void => rmSync(home, { recursive: true, force: true })
  try {
    const program = await build(home)
    const store = await servers(directory)
    const { addresses } = store
    await store.leader()
    return {
      name: 'etcd',
      fill: (bytes) => fill(program, addresses, bytes),
      measure: (traffic, seconds) => drive(program, addresses, traffic, seconds),
      stop: async () => {
        await store.stop()
        clear()
      },
    }
  } catch (error) {
    clear()
    throw error
  }
}
