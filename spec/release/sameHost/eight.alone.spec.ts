import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { expectEachEvent } from './events.ts'
import { Host } from './host.ts'
import { nodeCluster, pm2 } from './supervisors.ts'

it.each([
  ['pm2', pm2],
  ['node:cluster', nodeCluster],
])('under %s, 8 processes with a reducer go through each event', async (_, create) => {
  const host = await Host.of(create)
  await expectEachEvent(host, 8)
  expect(existsSync(join(host.folder, 'data/replica-2/app.db'))).toBe(false)
})
