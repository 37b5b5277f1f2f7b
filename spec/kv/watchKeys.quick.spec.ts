import { memory } from 'rxraft/storage/memory'
import { firstValueFrom, tap } from 'rxjs'
import { afterEach, expect, it } from 'vitest'
import { openEvents } from '../../extensions/admin/ui/connection/openEvents.ts'
import { watchKeys, type KeysState } from '../../kv/ui/keys/watchKeys.ts'
import { duringTest } from '../support/duringTest.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { leading, stopAll } from './support.ts'

afterEach(stopAll)

it('the keys page follows changes when a snapshot covers entries after the last write', async () => {
  const options = { storage: memory(), snapshotTailBytes: 0 }
  const before = await leading(options)
  await before.put('old', '1')
  await firstValueFrom(before.node.session())
  await firstValueFrom(before.node.snapshot())
  before.stop()

  const { url, put } = await leading(options)
  const request = (path: string, init?: RequestInit) => fetch(url + path, init)
  const events = (path: string) => openEvents(path, '', request)
  const states: KeysState[] = []
  duringTest(watchKeys({ request, events }, '', '').pipe(tap((state) => states.push(state))))
  await eventually(() => states.length > 0)
  await put('new', '2')
  await eventually(() => states.at(-1)!.listing?.items.length === 2)
  expect(states.flatMap(({ failure }) => failure ?? [])).toEqual([])
})
